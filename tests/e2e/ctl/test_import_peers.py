# SPDX-License-Identifier: Apache-2.0
"""The same questions go to the real gdnsd, named and pdns_server and to gtmd on their import, also with dead servers.
Route 53 cannot be run: its answers are written down here, by its documented rules."""
import contextlib
import json
import re
import shutil
import socket
import subprocess

import dns.edns
import dns.exception
import dns.message
import dns.query
import dns.rcode
import dns.tsig
import dns.update
import pytest

import mmdb
from gtmctl import run
from harness import DNS_PORT, WEB_PORT, Deadline, Gtmd, address, managed, wait_for, webs
from import_sources import HEAD, SECRET, alias, check, listing, program, rrset, write
from lengths import long


def free_port():
    with socket.socket(type=socket.SOCK_DGRAM) as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


PEER, PEER_PORT = "127.0.0.1", free_port()  # named listens only on the addresses of interfaces
A, B, C, D = SERVERS = [address(n) for n in (11, 12, 13, 14)]


def place(continent, country, latitude, longitude, **more):
    return {"continent": {"code": continent}, "country": {"iso_code": country}, "location": {"latitude": latitude, "longitude": longitude}, **more}


PLACES = {"11.0.1.0/24": place("EU", "DE", 50.1, 8.7), "11.0.2.0/24": place("EU", "FR", 48.9, 2.4),
          "11.0.3.0/24": place("NA", "US", 37.8, -122.4, subdivisions=[{"iso_code": "CA"}]),
          "11.0.4.0/24": place("NA", "US", 40.7, -74.0, subdivisions=[{"iso_code": "NY"}]), "11.0.5.0/24": place("AS", "JP", 35.7, 139.7)}
DE, FR, CA, NY, JP = PLACES
CLIENTS = [*PLACES, "12.1.0.0/24", "12.1.2.0/24", "13.0.0.0/24"]


def answers(server, name, rtype, client=None, times=1):
    """The different replies to so many questions."""
    options = [dns.edns.ECSOption(client.split("/")[0], 24)] if client else []
    seen = set()
    for _ in range(times):
        query = dns.message.make_query(f"{name}.example.com.".lstrip("."), rtype, use_edns=0, options=options)
        reply = dns.query.udp(query, server, timeout=5, port=PEER_PORT if server == PEER else DNS_PORT)
        seen.add((reply.rcode(), *sorted(f"{s.name} {s.ttl} {s.rdtype} {r}".lower() for s in reply.answer for r in s)))
    return seen


@contextlib.contextmanager
def peer(folder, *command):
    def serves():
        assert process.poll() is None, (folder / "log").read_text()
        with contextlib.suppress(OSError, dns.exception.Timeout):
            return dns.query.udp(dns.message.make_query("example.com", "SOA"), PEER, timeout=0.2, port=PEER_PORT).answer
        return False

    with open(folder / "log", "wb") as log:
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=folder)
    try:
        wait_for(serves, "the peer serves")
        yield
    finally:
        process.kill()
        process.wait()


@contextlib.contextmanager
def on_import(folder, source, path, code=0):
    done = run("import", source, str(path), "-d", str(folder / "out"))
    assert done.code == code, done.err
    with managed(Gtmd("", geo=f"[{folder}/places.mmdb]")) as node:
        shutil.copytree(folder / "out", node.dir, dirs_exist_ok=True)
        # Only the pace is changed: Route 53 checks every 10 s at best, and servers die here more often than flap allows.
        text = re.sub(r"interval: 30s, timeout: \d+s", "interval: 200ms", (node.dir / "cluster.yaml").read_text())
        node.write("cluster.yaml", text.replace("    endpoints:", "    flap: {half_life: 0s}\n    endpoints:"))
        yield node.start()


@pytest.fixture(name="folder")
def folder_with_places(tmp_path):
    mmdb.write(str(tmp_path / "places.mmdb"), PLACES, type="GeoIP2-City")
    return tmp_path


def agree(node, questions, servers=(), deaths=((),), witness=None):
    """witness: a name whose answers are the servers that are up, so that the peer is known to have noticed."""
    for dead in deaths:
        for server in servers:
            server.set("stopped" if server.addr in dead else "ok")
        if witness:
            wait_for(lambda: {r.split()[-1] for a in answers(PEER, witness, "A") for r in a[1:]} == set(SERVERS) - set(dead), "the peer notices")
        for question in questions:
            with contextlib.suppress(Deadline):
                wait_for(lambda: answers(node.address, *question) == answers(PEER, *question), "agreement", deadline_s=15, every_s=0.2)
                continue
            assert answers(node.address, *question) == answers(PEER, *question), (question, dead)


GDNSD = f"""
service_types => {{
  web => {{ plugin => http_status, port => {WEB_PORT}, interval => 2, up_thresh => 1, down_thresh => 1, ok_thresh => 1 }}
  port => {{ plugin = tcp_connect, port = {WEB_PORT}, interval = 2, up_thresh = 1, down_thresh = 1, ok_thresh = 1 }}
}}
plugins => {{
  $include{{plugins.d}}
  static => {{ fixed => 192.0.2.9, away => "aw\\097y.example.net." }}
  simplefo => {{ service_types => web, fo => {{ primary => {A}, secondary => {B} }}
    six => {{ addrs_v4 => {{ primary => {A}, secondary => {B} }},
             addrs_v6 => {{ service_types => up, primary => 2001:db8::1, secondary => 2001:db8::2 }} }} }}
  weighted => {{ w => {{ service_types => port, up_thresh => 0.01, a => [{A}, 2], b => [{B}, 3] }}
    cn => {{ x => [x.example.net., 700000], y => [y.example.net., 900000] }} }}
  metafo => {{ resources => {{ meta => {{ datacenters => [one, two, three], service_types => web,
    dcmap => {{ one => %weighted!w, two => [{C}], three => {{ service_types => up, x => 192.0.2.3, y => 192.0.2.4 }} }} }} }} }}
  geoip => {{ service_types => web
    maps => {{
      world => {{ geoip2_db => ../../places.mmdb, datacenters => [us, eu, ap], nets => nets,
        map => {{ EU => {{ default => [eu, us, ap], FR => [ap, eu, us], JP => [eu, ap, us] }},
                 NA => {{ US => {{ CA => [ap, us, eu] }} }} }} }}
      auto => {{ geoip2_db => ../../places.mmdb, datacenters => [us, eu, ap], nets => {{ 12.1.2.0/24 => [ap, us, eu] }},
        auto_dc_coords => {{ us => [38.9, -77], eu => [53.3, -6.3], ap => [1.3, 103.8] }} }} }}
    resources => {{
      geo => {{ map => world, dcmap => {{ us => {A}, eu => [{B}, {C}], ap => {D} }} }}
      mixed => {{ map => world, dcmap => {{ us => %simplefo!fo, eu => {{ service_types => port, c => {C} }}, ap => {D} }} }}
      near => {{ map => auto, dcmap => {{ us => {A}, eu => {B}, ap => {D} }} }} }} }}
}}
"""


@long
def test_gdnsd(folder):
    dynamic = {"fo": "simplefo!fo", "six": "simplefo!six", "all": "multifo!all", "w": "weighted!w", "meta": "metafo!meta", "geo": "geoip!geo",
               "mixed": "geoip!mixed", "near": "geoip!near", "eu": "geoip!geo/eu", "fixed": "static!fixed"}
    write(folder / "in", {
        "config": f"options => {{ listen => {PEER}:{PEER_PORT}, run_dir => {folder}/run, state_dir => {folder}/state }}" + GDNSD,
        "plugins.d/multi": f"multifo => {{ all => {{ service_types => [web, port], up_thresh => 0.1, a => {A}, b => {B}, c => {C}, d => {D} }} }}",
        "geoip/nets": "12.0.0.0/8 => [eu, ap, us]\n12.1.2.0/24 => [ap, eu, us] ; inside the other\n",
        "zones/example.com": HEAD + "".join(f"{name} 30/30 DYNA {to}\n" for name, to in dynamic.items()) +
        f'  MX 10 mail.@Z\ncn 30 DYNC weighted!cn\naway 30 DYNC static!away\nlong TXT "{"x" * 300}"\nshort 1 A 192.0.2.5\n'
        "$INCLUDE parts/sub sub\nafter A 192.0.2.8\n",
        "zones/parts/sub": "$TTL 77\n$ORIGIN deep\na A 192.0.2.6\n$ORIGIN other.@F\nb CNAME fixed.@Z\n"})
    fixed = [("", "SOA"), ("fixed", "A"), ("fixed", "MX"), ("fixed", "AAAA"), ("long", "TXT"), ("short", "A"), ("after", "A"), ("none", "A"),
             ("a.deep.sub", "A"), ("b.other.sub", "CNAME"), ("away", "CNAME"), ("cn", "A", None, 40), ("six", "AAAA")]
    moving = [("all", "A"), ("fo", "A"), ("six", "A"), ("w", "A", None, 40), ("meta", "A", None, 40),
              *((name, "A", client) for name in ("geo", "mixed", "near") for client in CLIENTS)]
    with webs(*SERVERS) as servers, peer(folder, program("gdnsd"), "-c", folder / "in", "start"), on_import(folder, "gdnsd", folder / "in") as node:
        agree(node, [*fixed, ("eu", "A")])
        agree(node, moving, servers, [(), (A,), (A, B), (A, B, C)], "all")


@long
def test_bind(folder):
    write(folder / "in", {
        "named.conf": f'options {{ directory "{folder}/in/data"; listen-on port {PEER_PORT} {{ {PEER}; }}; listen-on-v6 {{ none; }}; pid-file none;\n'
                      'session-keyfile none; recursion no; dnssec-validation no; notify no; };\ncontrols { };\ninclude "zones.conf";\n',
        "data/zones.conf": 'zone "example.com" { type master; file "db/example"; };\n',
        "data/db/example": "@ IN SOA ns1 hostmaster ( 1 ; serial\n 2h 15m 1w 123 )\n  NS ns1\nns1 A 192.0.2.53\nwww 1h IN A 192.0.2.1\n"
                           "  AAAA 2001:db8::1\nelse.example.net. A 192.0.2.2\n$INCLUDE db/more in\nlast CNAME www\n$GENERATE 1-3 h$ A 192.0.2.$\n",
        "data/db/more": '$TTL 55\n@ TXT "a;b" c\n* MX 5 www.example.com.\n'})
    with peer(folder, program("named"), "-g", "-n", "1", "-c", folder / "in/named.conf"), on_import(folder, "bind", folder / "in/named.conf") as node:
        agree(node, [(name, rtype) for name in ("", "ns1", "www", "in", "x.in", "last", "h2", "none") for rtype in ("SOA", "A", "AAAA", "TXT", "MX")])


def permitted(server, port, zone):
    """What clients with and without the key, from three addresses, get done."""
    done = set()
    for source in (A, B, C):
        for key in (None, dns.tsig.Key("k", SECRET)):
            query = dns.message.make_query(zone, "AXFR")
            if key:
                query.use_tsig(key)
            if dns.query.tcp(query, server, timeout=30, port=port, source=source).answer:
                done.add(("transfer", source, bool(key)))
    for name in ("@", "a", "x.a", "k8s", "x.k8s", "y.x.k8s"):
        for rtype, data in (("TXT", "a"), ("A", "192.0.2.1"), *[("NS", "ns.example.net.")] * (name == "a")):
            for key in (None, dns.tsig.Key("k", SECRET)):
                for step, args in (("add", (60, rtype, data)), ("delete", (rtype,))):
                    update = dns.update.UpdateMessage(zone, keyring=key)
                    getattr(update, step)(name, *args)
                    if dns.query.tcp(update, server, timeout=30, port=port).rcode() != dns.rcode.NOERROR:
                        break
                    done.add((step, name, rtype, bool(key)))
    return done


@long
def test_nobody_may_more_than_in_bind(folder):
    none, notify = "allow-transfer { none; };", f"also-notify port {DNS_PORT} {{ {A}; {B} key k; }};"
    same = ["", none, "Allow-Transfer { none; };", f"allow-transfer {{ {A}; key k; }}; {notify}", f"allow-transfer {{ key k; }}; {notify}",
            f"{none} {notify}", "allow-transfer { localhost; };", f"{none} allow-update {{ key k; }};",
            *(f"{none} update-policy {{ grant k {rule}; }};" for rule in (
                "zonesub ANY", "zonesub TXT", "name a.ZONE A", "subdomain k8s.ZONE ANY", "wildcard *.k8s.ZONE TXT"))]
    less = [f"allow-transfer {{ none; {A}; }};", f"allow-transfer {{ !{A}; any; }}; {notify}", "allow-transfer port 1 { any; };",
            f"{none} update-policy {{ grant k zonesub; }};", f"{none} update-policy {{ deny k name a.ZONE ANY; grant k zonesub ANY; }};"]
    zones = {f"z{i}.example." if i else "example.com.": rules for i, rules in enumerate(same + less)}
    write(folder / "in", {**{f"{zone}db": HEAD for zone in zones}, "named.conf": (
        f'options {{ directory "{folder}/in"; listen-on port {PEER_PORT} {{ {PEER}; }}; listen-on-v6 {{ none; }}; pid-file none;\n'
        "session-keyfile none; recursion no; dnssec-validation no; notify explicit; allow-transfer { any; }; };\ncontrols { };\n"
        f'key k {{ algorithm hmac-sha256; secret "{SECRET}"; }};\n' +
        "".join(f'zone "{zone}" {{ type primary; file "{zone}db"; {rules.replace("ZONE", zone)} }};\n' for zone, rules in zones.items()))})
    conf = folder / "in/named.conf"
    with on_import(folder, "bind", conf, 9) as node, peer(folder, program("named"), "-g", "-n", "1", "-c", conf):
        wait_for(lambda: "all zones loaded" in (folder / "log").read_text(), "named has its zones")
        wrong = []
        for zone, rules in zones.items():
            ours, theirs = permitted(node.address, DNS_PORT, zone), permitted(PEER, PEER_PORT, zone)
            if ours - theirs or (rules in same and theirs - ours):
                wrong.append(f"{rules}: more {sorted(ours - theirs)}, less {sorted(theirs - ours)}")
        assert not wrong, "\n".join(wrong)


@long
def test_powerdns(folder):
    records = {"all": f"ifportup({WEB_PORT}, {{'{A}','{B}','{C}','{D}'}}, {{selector='all'}})", "port": f"ifportup({WEB_PORT}, {{'{A}', '{B}'}})",
               "url": f"ifurlup('http://www.example.com:{WEB_PORT}/', {{{{'{A}'}}, {{'{B}', '{C}'}}}})",
               "any": "pickrandom({'192.0.2.1',\" \"'192.0.2.2'})", "w": "pickwrandom({{2,'192.0.2.1'},{3,'192.0.2.2'}})",
               "view": "view({{{'12.1.2.0/24'},{'192.0.2.1'}},{{'12.0.0.0/8'},{'192.0.2.2'}},{{'0.0.0.0/0'},{'192.0.2.3'}}})",
               "if": ";if country('FR') then return '192.0.2.1' elseif continent({'EU','AS'}) then return {'192.0.2.2','192.0.2.3'} end"
                     " return '192.0.2.4'"}
    write(folder, {
        "example.com.zone": HEAD + "".join(f'{name} 30 IN LUA A "{code}"\n' for name, code in records.items()) +
        "cn 30 IN LUA CNAME \"pickrandom({'x.example.net.'})\"\n",
        "named.conf": f'zone "example.com" {{ type master; file "{folder}/example.com.zone"; }};\n', "geo.yaml": "domains: []\n",
        "pdns.conf": f"launch=bind,geoip\nbind-config={folder}/named.conf\ngeoip-database-files={folder}/places.mmdb\n"
                     f"geoip-zones-file={folder}/geo.yaml\nlocal-address={PEER}\nlocal-port={PEER_PORT}\nsocket-dir={folder}\nsecurity-poll-suffix=\n"
                     "enable-lua-records=yes\nedns-subnet-processing=yes\ncache-ttl=0\nquery-cache-ttl=0\nlua-health-checks-interval=1\n"})
    listed = subprocess.run([program("pdnsutil"), f"--config-dir={folder}", "list-zone", "example.com"], capture_output=True, check=True, timeout=60)
    (folder / "listed").write_bytes(listed.stdout)
    assert run("import", "powerdns", "example.com.zone", "-d", "plain", cwd=folder).code == 0
    with webs(*SERVERS) as servers, peer(folder, program("pdns_server"), f"--config-dir={folder}"), \
            on_import(folder, "powerdns", folder / "listed") as node:
        agree(node, [("", "NS"), ("cn", "CNAME"), ("any", "A", None, 40), ("w", "A", None, 40),
                     *((name, "A", client) for name in ("view", "if") for client in CLIENTS)])
        agree(node, [("all", "A"), ("port", "A", None, 40), ("url", "A", None, 40)], servers, [(), (A,)], "all")


@long
def test_zone_files_as_powerdns_reads_them(folder):
    write(folder, {
        "example.com.zone": HEAD + f'a 77 TXT v=spf1 a  -all ; remark\nb TXT "{"x" * 600}"\n$ORIGIN sub.example.com\n$TTL 99\nc TXT "y" "z"\n',
        "named.conf": f'zone "example.com" {{ type master; file "{folder}/example.com.zone"; }};\n',
        "pdns.conf": f"launch=bind\nbind-config={folder}/named.conf\nlocal-address={PEER}\nlocal-port={PEER_PORT}\nsocket-dir={folder}\n"
                     "security-poll-suffix=\n"})
    with peer(folder, program("pdns_server"), f"--config-dir={folder}"), on_import(folder, "powerdns", folder / "example.com.zone") as node:
        agree(node, [(name, "TXT") for name in ("a", "b", "c.sub")])


def test_route53(folder):
    def one(name, server, **more):
        return rrset(name, "A", server, SetIdentifier=server, HealthCheckId=server, **more)

    write(folder / "in", {"checks.json": json.dumps({"HealthChecks": [
        *(check(s, Type="HTTP", IPAddress=s, Port=WEB_PORT, FailureThreshold=2) for s in SERVERS),
        check("closed", Type="TCP", IPAddress=A, Port=WEB_PORT + 1),
        check("either", Type="CALCULATED", ChildHealthChecks=[A, "closed"], HealthThreshold=1)]}), "zone.json": listing(
        rrset("fo", "A", "192.0.2.9", SetIdentifier="b", Failover="SECONDARY"), one("fo", A, Failover="PRIMARY"),
        rrset("fo", "AAAA", "2001:db8::1", SetIdentifier="a", Weight=0), alias("", "A", "fo.example.com."),
        rrset("calc", "A", A, SetIdentifier="a", Failover="PRIMARY", HealthCheckId="either"), one("calc", B, Failover="SECONDARY"),
        one("w", A, Weight=1), one("w", B, Weight=1), one("w", C, Weight=0), *(one("multi", s, MultiValueAnswer=True) for s in (A, B, C)),
        one("near", A, Region="eu-west-1"), one("near", C, Region="us-east-1"), one("near", D, Region="ap-northeast-1"),
        one("prox", A, GeoProximityLocation={"Coordinates": {"Latitude": "50", "Longitude": "8"}}),
        one("prox", D, GeoProximityLocation={"AWSRegion": "us-west-1"}),
        one("geo", A, GeoLocation={"CountryCode": "DE"}), one("geo", C, GeoLocation={"ContinentCode": "EU"}),
        one("geo", B, GeoLocation={"CountryCode": "US", "SubdivisionCode": "CA"}), one("geo", D, GeoLocation={"CountryCode": "*"}),
        alias("tree", "A", "near.example.com.", SetIdentifier="a", Failover="PRIMARY"), one("tree", B, Failover="SECONDARY"),
        rrset("cn", "CNAME", "a.example.net", SetIdentifier="a", Failover="PRIMARY", HealthCheckId=A),
        rrset("cn", "CNAME", "b.example.net", SetIdentifier="b", Failover="SECONDARY"), alias("cdn", "A", "cdn.example.net."))})
    well = {("fo", "A"): [A], ("fo", "AAAA"): ["2001:db8::1"], ("", "A"): [A], ("calc", "A"): [A], ("w", "A", None, 40): [A, B],
            ("multi", "A"): [A, B, C], ("near", "A", DE): [A], ("near", "A", NY): [C], ("near", "A", JP): [D], ("prox", "A", CA): [D],
            ("geo", "A", DE): [A], ("geo", "A", FR): [C], ("geo", "A", CA): [B], ("geo", "A", NY): [D], ("tree", "A", DE): [A],
            ("cn", "A"): ["a.example.net."], ("cdn", "A"): ["cdn.example.net."]}
    hurt = {("fo", "A"): ["192.0.2.9"], ("", "A"): ["192.0.2.9"], ("w", "A", None, 20): [C], ("multi", "A"): [C], ("near", "A", DE): [C],
            ("geo", "A", DE): [C], ("geo", "A", CA): [D], ("tree", "A", DE): [C], ("cn", "A"): ["b.example.net."]}
    with webs(*SERVERS) as servers, on_import(folder, "route53", folder / "in") as node:
        for expected in (well, hurt):
            for question, values in expected.items():
                wait_for(lambda: {r.split()[-1] for a in answers(node.address, *question) for r in a[1:]} == set(values), f"{question}: {values}")
            for server in servers[:2]:
                server.set("stopped")
