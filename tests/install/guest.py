# SPDX-License-Identifier: Apache-2.0
"""A Kubernetes host in a machine that qemu emulates: Debian's kernel, containerd and CNI plugins, a kubelet and kube-proxy.
A kubelet changes kernel settings, so it must never run on the test machine itself. The guest reaches only the caller's network namespace."""
import contextlib
import json
import shutil
import subprocess

from fresh import ENV, HERE, run
from container import ip
from image import BASE, build_image
from kube_hosts import WORLD

HOST, PODS = "10.90.0.2", "10.91.0.0/24"
PACKAGES = "linux-image-cloud-amd64 tiny-initramfs containerd containernetworking-plugins iproute2 iptables nftables tini"
FILES = {
    "etc/containerd/import.toml": 'version = 2\ndisabled_plugins = ["io.containerd.grpc.v1.cri"]\n',
    "etc/containerd/config.toml": 'version = 2\n[plugins."io.containerd.grpc.v1.cri"]\n'
                                  'sandbox_image = "localhost/pause:1"\ncni = {bin_dir = "/usr/lib/cni"}\n',
    "etc/cni/net.d/pods.conf": json.dumps({"cniVersion": "0.4.0", "name": "pods", "type": "bridge", "isDefaultGateway": True,
                                           "ipam": {"type": "host-local", "subnet": PODS}}),
    "etc/resolv.conf": "",
    "etc/hosts": "127.0.0.1 localhost\n",
    "etc/kubelet.json": json.dumps({"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
                                    "authentication": {"anonymous": {"enabled": True}}, "authorization": {"mode": "AlwaysAllow"}}),
    "etc/start": f"""export PATH={ENV["PATH"]}
mount -t proc proc /proc; mount -t sysfs sys /sys; mount -t cgroup2 cgroup /sys/fs/cgroup; mount -t tmpfs run /run
mount --make-rshared /; hostname guest
modprobe -a virtio_net overlay br_netfilter nf_conntrack qemu_fw_cfg
ip link set lo up; ip addr add {HOST}/24 dev eth0; ip link set eth0 up; ip route add default via {WORLD}
cat /sys/firmware/qemu_fw_cfg/by_name/opt/kubeconfig/raw >/run/kubeconfig
mkdir /srv/0 /srv/1
containerd --log-level warn &
until ctr version; do :; done
kubelet --config /etc/kubelet.json --kubeconfig /run/kubeconfig --hostname-override {HOST} &
kube-proxy --proxy-mode nftables --kubeconfig /run/kubeconfig --hostname-override {HOST} &
exec sh
"""}
IMPORT = """mount -t proc proc /proc; containerd --config /etc/containerd/import.toml &
for image in /srv/*.tar; do ctr --connect-timeout 60s -n k8s.io image import $image; rm $image; done
ctr -n k8s.io image tag localhost/gtm:1 localhost/gtm:2; kill $!; wait"""


def make_system(root):
    run("cp", "-a", run(HERE / "base").strip(), root)
    run("unshare", "--mount", "chroot", root, "sh", "-ec", "mount -t proc proc /proc; echo exit 101 >/usr/sbin/policy-rc.d\n"
        "chmod +x /usr/sbin/policy-rc.d; apt-get update\n"
        f"apt-get install -y -o DPkg::Options::=--force-unsafe-io --no-install-recommends {PACKAGES}\n"
        "mktirfs -o /boot/initrd -m no -M no --include-modules=virtio_pci,virtio_blk $(ls /lib/modules)", env=ENV)
    for program in ("kubelet", "kube-proxy"):
        shutil.copy(shutil.which(program), root / "usr/bin")
    for name, text in FILES.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)


def make_disk(folder, packages):
    """The images are unpacked here, where it is fast. gtm's has the tags 1 and 2."""
    root = folder / "root"
    make_system(root)
    buildah = build_image(folder, packages)
    buildah("push", "localhost/gtm", f"docker-archive:{root}/srv/gtm.tar:localhost/gtm:1")
    pause = buildah("from", "--pull-never", BASE)
    buildah("config", "--entrypoint", '["sleep", "infinity"]', pause)
    buildah("commit", pause, f"docker-archive:{root}/srv/pause.tar:localhost/pause:1")
    run("unshare", "--mount", "--net", "--pid", "--fork", "chroot", root, "sh", "-ec", IMPORT, env=ENV)
    run("mkfs.ext4", "-q", "-d", root, folder / "disk", "6G")
    return folder


@contextlib.contextmanager
def booted(folder, kube):
    """Gives a function that types a command at the guest's console. The console's output is in guest.log."""
    for words in ("tuntap add guest mode tap", "link set guest up", f"route add {HOST} dev guest src {WORLD}", f"route add {PODS} via {HOST}"):
        ip(words)
    config, boot = kube.write("guest.kubeconfig", kube.kubectl("config", "view", "--flatten").stdout), folder / "root/boot"
    with (kube.dir / "guest.log").open("w") as log, subprocess.Popen([
            "setpriv", "--pdeathsig", "KILL", "nice", "-n", "-6",  # with less than half a core, probes and requests to etcd time out
            "qemu-system-x86_64", "-accel", "tcg", "-m", "3G", "-nodefaults", "-no-reboot", "-display", "none",
            "-serial", "stdio", "-kernel", next(boot.glob("vmlinuz-*")), "-initrd", boot / "initrd", "-fw_cfg", f"opt/kubeconfig,file={config}",
            "-cpu", "qemu64,+popcnt", "-append", "root=/dev/vda rw console=ttyS0 quiet mitigations=off init=/usr/bin/tini -- /bin/sh /etc/start",
            "-drive", f"file={folder}/disk,format=raw,if=virtio,snapshot=on", "-nic", "tap,ifname=guest,script=no,downscript=no,model=virtio"],
            stdin=subprocess.PIPE, stdout=log, stderr=log, text=True) as qemu:
        try:
            yield lambda command: print(command, file=qemu.stdin, flush=True)
        finally:
            qemu.kill()
