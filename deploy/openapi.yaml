# SPDX-License-Identifier: Apache-2.0
# The API of gtmd. A test compares the paths, methods and query parameters with the route table of the
# running daemon, and the replies of a real daemon with the schemas.
openapi: 3.1.0
info:
  title: gtm
  version: v1
  license: {name: Apache-2.0, identifier: Apache-2.0}
  description: |
    gtmd serves this REST API on its unix socket, and over mutual TLS (api.listen).

    Roles: on the socket (mode 0660), members of its group have every role up to admin, and root and gtmd's own user also have
    breakglass. The connecting user is recorded as the owner of the overrides that it sets. Over TLS, the client's certificate
    identifies the caller by its one subjectAltName URI, which is gtm:user/ROLE/NAME or gtm:node/REGION/NAME (a viewer). ROLE is
    viewer, operator, admin or breakglass, and each role includes the ones before it. A request whose role is too low gets 403 with
    the code "denied" and a detail that names both roles. GET /routes says which role each route needs.

    Formats: every response is an envelope, {apiVersion, kind, revision, items: […]} for lists and
    {apiVersion, kind, revision, item: {…}} for one object. Errors are RFC 9457 problem+json. Times are RFC 3339 in UTC.
    Durations are numbers of seconds, in fields that end in _seconds. The words of enumerations are lower case, except for the
    states of database clusters and operations. Fields are only ever added. Paths and fields use gtm's short names, such as intent
    for the cluster configuration, group for a database cluster and fleet for a scaling target; the manual's glossary lists them.

    Long lists: read them in pages (?limit=N, then &after=NEXT). Large responses are built one at a time, and callers that request
    the same one while it is being built share the next one. Many readers therefore delay neither health checks nor DNS, but they
    wait for each other.

    Changes: every change accepts ?dryRun=true, which makes all checks and has no effect, and the header If-Match: "REVISION", which
    gives 412 if that is not the current revision. Empty never means all: a change with an empty text, list or object as a member
    or parameter gets 400. The exceptions are texts for people (reason, text, owner, due, repeat), override_rules, with, link and
    the path of adopt. Null means the same as leaving the member out.

    Browsers: a request gets 403 "denied" if Origin or Sec-Fetch-Site shows that it comes from another site. So does a request that
    has one of those headers but not X-Gtm-Page, except for a GET of an address that was typed in. With X-Gtm-Page, everything except
    GET, /session and /login gets 403 "readonly", unless the node file has ui.actions. Without a certificate, a session or a token,
    everything except POST /session and /login gets 401 "session".

    Single sign-on: if the node file has the section oidc, a client without a certificate may send an ID token from POST /login/token as a bearer
    token. A token that is not valid gets 401 "token", and one without a role 403 "denied". 503 "keys" means that the node is fetching the
    provider's keys: nothing was done, so try again. A body of more than 64 KiB needs a connection on which the token was accepted before.
servers:
  - {url: "http+unix://%2Frun%2Fgtm%2Fgtmd.sock/api/v1"}
  - {url: "https://{node}/api/v1", variables: {node: {default: "gtm1.example.com:8443"}}, description: mutual TLS}
security: [{}, {certificate: []}, {cookie: [], key: []}, {token: []}]
paths:
  /routes:
    get: {summary: The routes of this API, responses: {"200": {$ref: "#/components/responses/RouteList"}}}
  /status:
    get: {summary: A summary of this node's state, responses: {"200": {$ref: "#/components/responses/Status"}}}
  /problems:
    get: {summary: "The current problems of this node, of the whole cluster and of other nodes", responses: {"200": {$ref: "#/components/responses/ProblemList"}}}
  /problems/{problem}/acknowledge:
    parameters: [{name: problem, in: path, required: true, description: "the problem's name; PrimaryAway:GROUP if several database clusters have that problem; PoolerTrouble:GROUP:NAME to forget a proxy or pooler that is gone", schema: {type: string}}]
    post:
      summary: "Acknowledge a problem that lasts until someone has seen it (StateLost), which ends it"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string}}}}}}
      responses: {"200": {$ref: "#/components/responses/Acknowledgement"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /alerts:
    get:
      summary: "Alerts, silences and receivers"
      responses: {"200": {$ref: "#/components/responses/Alerts"}}
  /alerts/test:
    post:
      summary: "Send a test alert from this node"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false, properties: {receiver: {type: string, description: "the receiver's name; default: all receivers"}, reason: {type: string}}}}}}
      responses: {"200": {$ref: "#/components/responses/AlertTest"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /alerts/{alert}/acknowledge:
    parameters: [{name: alert, in: path, required: true, description: "an alert's id, at least its first four digits, or a name, which selects all alerts of that name", schema: {type: string}}]
    post:
      summary: "Acknowledge an alert, so that it neither repeats nor escalates"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string}}}}}}
      responses: {"200": {$ref: "#/components/responses/AlertChange"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /alerts/{alert}/silence:
    parameters: [{name: alert, in: path, required: true, description: "an alert's id, or the name of a problem; a * at the end of a name or a subject matches any remaining text", schema: {type: string}}]
    post:
      summary: Silence the alerts for such problems for a time
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, required: [for_s], properties: {for_s: {type: integer, minimum: 0, maximum: 2592000, description: 0 ends the silence}, subject: {type: string, description: "default: *"}, reason: {type: string}}}}}}
      responses: {"200": {$ref: "#/components/responses/AlertChange"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /events:
    get:
      summary: "The last 1000 events, oldest first; with Accept text/event-stream, events as they happen"
      description: |
        With `Accept: text/event-stream` the response is a stream of server-sent events, each with one line of JSON as its data.

        | event | data | when |
        |---|---|---|
        | `event` | Event; it has an `id:` | on connecting those after `Last-Event-ID`, without that header the last 200; then as they happen |
        | `overview` | Overview | on connecting; about 250 ms after a change; otherwise every 5 s, as a sign of life |
        | `reset` | `{}` | events were missed: discard those that you have, because the last 200 follow. This happens if `Last-Event-ID` is from an earlier process or older than the last 1000, or if more than 200 events have happened at once |
        | `end` | ProblemDetails | before gtmd closes the stream: the certificate (403 `denied`) or the session (401 `session`) has expired or ended, or the bearer token has expired or gtmd stops or restarts (503 `unavailable`) |

        Among the last 200, up to 100 places go to events that are not about single endpoints or pools, so ids may have gaps.
        Overviews may use 4 ms of the control thread per second. With many changes and many readers or endpoints, they come less
        often, but at least every 5 s; a change of a region, database cluster or operation may use 40 ms per second, and does not wait.
        The first overviews of new readers may use a third of the time.
        A reader is dropped, without `end`, when more than 1 MiB is waiting for it or it reads nothing for 30 s. A node accepts 384
        streams over TLS and 224 on its socket; further ones get 503 `busy`.
      parameters:
        - {name: Last-Event-ID, in: header, description: "for a stream: the last `id:` exactly as it was sent, which is more than the Event's id", schema: {type: string}}
        - {name: after, in: query, description: only events with a higher id, schema: {type: integer, minimum: 0}}
        - {name: limit, in: query, description: "return at most this many events, the oldest first", schema: {type: integer, minimum: 1, maximum: 1000}}
      responses: {"200": {$ref: "#/components/responses/EventList"}, "400": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /overview:
    get: {summary: "Whether users are served, what is down, and what is waiting for a person", responses: {"200": {$ref: "#/components/responses/Overview"}}}
  /log:
    get:
      summary: The last lines of this process's log
      description: "Needs the role operator. Returns at most 1 MiB, oldest first, at the configured log level. Anything that looks like a secret is hidden."
      responses: {"200": {$ref: "#/components/responses/Log"}, "403": {$ref: "#/components/responses/Problem"}}
  /version:
    get: {summary: Version of the daemon, responses: {"200": {$ref: "#/components/responses/Version"}}}
  /node:
    get: {summary: The active node file, responses: {"200": {$ref: "#/components/responses/Node"}}}
  /session:
    get: {summary: "Who the caller is, when the access expires, and whether the web UI may make changes", responses: {"200": {$ref: "#/components/responses/Session"}, "401": {$ref: "#/components/responses/Problem"}}}
    post:
      summary: Start a session with a link
      description: "Open to everybody on api.listen. Sets the cookie, and returns the key. A dry run does not use up the link."
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [link], additionalProperties: false, properties: {link: {type: string, description: "the text after #link="}}}}}}
      responses: {"200": {$ref: "#/components/responses/Session"}, "400": {$ref: "#/components/responses/Problem"}, "401": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}}
    delete:
      summary: End your own session
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      responses: {"200": {$ref: "#/components/responses/Session"}, "401": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /session/links:
    post:
      summary: Create a one-time link for a browser without a certificate
      description: "The link works once, within a minute. Browsers and nodes cannot create links (403). The node needs api.listen (409). There can be at most 512 links and sessions (429)."
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, properties: {address: {type: [string, "null"], description: "the HOST:PORT at which the browser reaches this node; null = derived from the node file and the certificate"}}}}}}
      responses: {"200": {$ref: "#/components/responses/Link"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "429": {$ref: "#/components/responses/Problem"}}
  /sessions:
    delete:
      summary: "End the links and sessions of one person, or of everyone"
      parameters: [{name: name, in: query, description: "the person's name; without it, everyone's links and sessions end", schema: {type: string}}, {$ref: "#/components/parameters/dryRun"}]
      responses: {"200": {$ref: "#/components/responses/SessionsEnd"}, "403": {$ref: "#/components/responses/Problem"}}
  /login:
    get:
      summary: Whether this node offers a login with OIDC
      description: |
        This route and those below it are open to everybody who reaches api.listen. They have no dry run (400). They answer 409 if the
        node file has no section oidc, 503 "provider" if the provider cannot be used, 401 "token" if the provider refuses, and 403 if the
        person has no role. 32 requests may wait for the provider, 8 of them from one address; further ones get 429.
      responses: {"200": {$ref: "#/components/responses/LoginProvider"}}
  /login/code:
    post:
      summary: Begin a login in a browser
      description: The provider sends the browser back to https://HOST/, where HOST is the Host header of this request.
      parameters: [{name: port, in: query, description: "for a program such as gtmctl: the browser returns to http://localhost:PORT/ instead, and POST /login/token ends the login", schema: {type: integer, minimum: 1, maximum: 65535}}, {$ref: "#/components/parameters/dryRun"}]
      responses: {"200": {$ref: "#/components/responses/LoginRedirect"}, "400": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /login/session:
    post:
      summary: Exchange the provider's authorization code for a session
      description: On api.listen. Sets the cookie; the answer has the key.
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [code, state, ticket], additionalProperties: false, properties: {code: {type: string, description: "from the provider"}, state: {type: string, description: "from the provider"}, iss: {type: [string, "null"], description: "from the provider, if it has sent one"}, ticket: {type: string, description: "from POST /login/code"}}}}}}
      responses: {"200": {$ref: "#/components/responses/Session"}, "400": {$ref: "#/components/responses/Problem"}, "401": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "429": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /login/device:
    post:
      summary: Begin a login with the device flow
      description: RFC 8628. The person confirms the code in any browser, and the client polls POST /login/token.
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      responses: {"200": {$ref: "#/components/responses/LoginDevice"}, "400": {$ref: "#/components/responses/Problem"}, "401": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "429": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /login/token:
    post:
      summary: Exchange a code or a refresh token for an ID token
      description: Give port, code, state and ticket; or device_code and ticket; or refresh_token. Any node of the cluster will do.
      parameters: [{name: port, in: query, description: "as for POST /login/code", schema: {type: integer, minimum: 1, maximum: 65535}}, {$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, properties: {code: {type: [string, "null"], description: "from the provider"}, state: {type: [string, "null"], description: "from the provider"}, iss: {type: [string, "null"], description: "from the provider, if it has sent one"}, device_code: {type: [string, "null"], description: "from POST /login/device"}, ticket: {type: [string, "null"], description: "from POST /login/code or /login/device"}, refresh_token: {type: [string, "null"], description: "from an earlier answer"}, scope: {type: [string, "null"], description: "from the same answer"}}}}}}
      responses: {"200": {$ref: "#/components/responses/LoginTokens"}, "400": {$ref: "#/components/responses/Problem"}, "401": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "429": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /login/revoke:
    post:
      summary: Revoke a refresh token at the provider
      description: RFC 7009. ID tokens stay valid until they expire.
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [refresh_token], additionalProperties: false, properties: {refresh_token: {type: string, description: "from POST /login/token"}}}}}}
      responses: {"200": {$ref: "#/components/responses/Logout"}, "400": {$ref: "#/components/responses/Problem"}, "401": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "429": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /login/invitations/{invitation}:
    parameters: [{name: invitation, in: path, required: true, description: "the id of POST /invitations", schema: {type: string}}]
    get:
      summary: Show the encrypted preview of a join token
      description: "For gtmctl join, without a certificate. 409: the token is used, or has expired."
      responses: {"200": {$ref: "#/components/responses/Invitation"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /login/invitations:
    post:
      summary: Use a join token, and get its encrypted join file
      description: "For gtmctl join, without a certificate. It succeeds once in the whole cluster. A dry run has no content."
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [proof], additionalProperties: false, properties: {proof: {type: string, description: "64 hexadecimal digits, whose SHA-256 is the id"}}}}}}
      responses: {"200": {$ref: "#/components/responses/Invitation"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "429": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /hosts:
    get: {summary: "The cluster's hosts, with their nodes, members of etcd and databases", responses: {"200": {$ref: "#/components/responses/HostList"}}}
  /hosts/{host}:
    parameters: [{name: host, in: path, required: true, schema: {type: string}}]
    put:
      summary: "List a host that is invited, or correct its description"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {content: {application/json: {schema: {type: object, required: [region, address, role, etcd], additionalProperties: false, properties: {region: {type: string}, address: {type: string}, local_address: {type: string}, public_address: {type: string}, role: {enum: [node, witness, agent]}, etcd: {enum: [none, first, later]}, joined: {type: boolean}, replaces: {type: [string, "null"]}, only_new: {type: boolean, description: refuse if a host at another address has the name}, reason: {type: [string, "null"], maxLength: 1000}}}}}}
      responses: {"200": {$ref: "#/components/responses/Host"}, "400": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /hosts/{host}/remove:
    parameters: [{name: host, in: path, required: true, schema: {type: string}}]
    post:
      summary: "Remove a host for good, or take the next step of its removal"
      description: "Repeat the request until finished is true, and after a 503. A dry run assumes that running primaries are switched over first."
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: [string, "null"], maxLength: 1000}}}}}}
      responses: {"200": {$ref: "#/components/responses/HostRemoval"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /hosts/{host}/issuers:
    parameters: [{name: host, in: path, required: true, schema: {type: string}}]
    post:
      summary: "Name a host's issuers, which its removal revokes. With only, revoke all but that one now"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, properties: {serials: {type: [array, "null"], minItems: 1, maxItems: 1000, items: {type: string, pattern: "^([0-9A-F]{2}){1,20}$"}}, only: {type: [string, "null"], pattern: "^([0-9A-F]{2}){1,20}$"}, reason: {type: [string, "null"], maxLength: 1000}}}}}}
      responses: {"200": {$ref: "#/components/responses/HostIssuers"}, "400": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /people:
    get: {summary: The people who have or had access, responses: {"200": {$ref: "#/components/responses/PersonList"}}}
  /people/{person}/certificates:
    parameters: [{name: person, in: path, required: true, schema: {type: string}}]
    post:
      summary: "Renew your own certificate, or as an admin give a person access"
      description: "The certificate counts by its fingerprint. An invitation needs the role admin, by a certificate or on the socket, and gives the role breakglass only on the socket. Otherwise the certificate replaces the caller's own when it is first used."
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {content: {application/json: {schema: {type: object, required: [certificate], additionalProperties: false, properties: {certificate: {type: string, description: PEM}, invitation: {type: boolean}, replace: {type: boolean, description: "with invitation: end all earlier certificates, and lift a revocation"}, reason: {type: [string, "null"], maxLength: 1000}}}}}}
      responses: {"200": {$ref: "#/components/responses/Person"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /people/{person}/revoke:
    parameters: [{name: person, in: path, required: true, schema: {type: string}}]
    post:
      summary: "End all of a person's certificates, logins and sessions"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: [string, "null"], maxLength: 1000}}}}}}
      responses: {"200": {$ref: "#/components/responses/Person"}, "400": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /people/{person}/reinstate:
    parameters: [{name: person, in: path, required: true, schema: {type: string}}]
    post:
      summary: "Admit a revoked person's logins and new certificates again"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: [string, "null"], maxLength: 1000}}}}}}
      responses: {"200": {$ref: "#/components/responses/Person"}, "400": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /people/{person}/reset:
    parameters: [{name: person, in: path, required: true, schema: {type: string}}]
    post:
      summary: "Forget all of a person's certificates, after the CA was replaced"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: [string, "null"], maxLength: 1000}}}}}}
      responses: {"200": {$ref: "#/components/responses/Person"}, "400": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /invitations:
    post:
      summary: Store the encrypted join file of a new join token
      description: "For gtmctl node invite, which makes the token and encrypts with it. At most 64 can be unused at a time."
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [id, host, preview, content, for_s]
              additionalProperties: false
              properties:
                id: {type: string, description: "the SHA-256 of the proof, in hexadecimal"}
                host: {type: string}
                preview: {type: string, maxLength: 120000, description: "hexadecimal; whoever knows the id gets it"}
                content: {type: string, maxLength: 120000, description: "hexadecimal; the first to show the proof gets it"}
                for_s: {type: integer, minimum: 1, maximum: 86400}
                reason: {type: [string, "null"], maxLength: 1000}
      responses: {"200": {$ref: "#/components/responses/Invitation"}, "400": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /peer:
    get: {summary: What this node reports about itself to the other nodes, responses: {"200": {$ref: "#/components/responses/Peer"}}}
  /peer/copy:
    get: {summary: How recent this node's saved copy of the data in etcd is, responses: {"200": {$ref: "#/components/responses/PeerCopy"}, "409": {$ref: "#/components/responses/Problem"}}}
  /peer/keys:
    get:
      summary: "One page of the saved copy, at most 4 MiB, for a node that recovers etcd; only for nodes and the role breakglass"
      parameters: [{name: from, in: query, description: "0, or the value of the key !next of the previous page", schema: {type: integer, minimum: 0, maximum: 1200000}}]
      responses: {"200": {description: in the format of a snapshot file, content: {application/x-ndjson: {schema: {type: string}}}}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /peer/chunks/{sha256}:
    parameters: [{name: sha256, in: path, required: true, schema: {type: string}}]
    get:
      summary: "One chunk of the configuration as it is stored in data_dir, for a node that recovers etcd; only for nodes and the role breakglass"
      responses: {"200": {description: "the chunk, which is not checked against its hash", content: {application/octet-stream: {schema: {type: string}}}}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /peer/signed:
    get:
      summary: "The zones that this node signs, for a node without keys; for nodes and the role breakglass"
      parameters: [{name: since, in: query, description: the print of an earlier response; zones is left out while that is unchanged, schema: {type: string}}]
      responses: {"200": {$ref: "#/components/responses/PeerSigned"}, "403": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /peer/signatures:
    get:
      summary: "The index of a zone's signatures, or pieces that the index names; only for nodes and the role breakglass. The format is internal to the nodes, and has a version"
      parameters: [{name: zone, in: query, required: true, schema: {type: string}}, {name: pieces, in: query, description: "up to 32 prints, separated by commas; 4 MB in total", schema: {type: string}}]
      responses: {"200": {description: the index or the pieces, content: {application/octet-stream: {schema: {type: string}}}}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /peer/emergency:
    post:
      summary: "Exchange emergency overrides; only for nodes (403 without a node's certificate). The format is internal to the nodes, and may change"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [node, words]}}}}
      responses: {"200": {$ref: "#/components/responses/EmergencyExchange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /peers:
    get: {summary: The other nodes as this one sees them, responses: {"200": {$ref: "#/components/responses/PeerList"}}}
  /certificates:
    get: {summary: When each TLS certificate of the cluster expires, responses: {"200": {$ref: "#/components/responses/CertificateList"}}}
  /trends/{trend}:
    parameters:
      - {name: trend, in: path, required: true, description: "queries: all DNS queries per second of this node. steered: queries for dynamic names per second, of all nodes, by the region in the answer. load: requests per second by region. utilisation: by region, where 1 is full. lag: seconds by GROUP/MEMBER", schema: {enum: [queries, steered, load, utilisation, lag]}}
    get:
      summary: "DNS queries, load or replication lag over the last day, as this node has seen them since it started"
      parameters:
        - {name: prefix, in: query, description: "only series whose names begin with this", schema: {type: string, minLength: 1}}
        - {name: limit, in: query, description: "how many series; default 6", schema: {type: integer, minimum: 1, maximum: 16}}
      responses: {"200": {$ref: "#/components/responses/Trend"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /search:
    get:
      summary: "Objects of the configuration and DNS records that contain a text, in any case. Of each kind it lists the first 10, and up to 10 more that are equal to the text"
      parameters:
        - {name: text, in: query, required: true, description: "a final dot is ignored", schema: {type: string, minLength: 1, maxLength: 255}}
      responses: {"200": {$ref: "#/components/responses/Search"}, "400": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /metrics:
    get: {summary: Prometheus metrics (text), responses: {"200": {description: text format 0.0.4, content: {text/plain: {schema: {type: string}}}}}}
  /pools:
    get: {summary: Pools with their health, parameters: [{$ref: "#/components/parameters/limit"}, {$ref: "#/components/parameters/after"}], responses: {"200": {$ref: "#/components/responses/PoolList"}}}
  /pools/{pool}:
    parameters: [{$ref: "#/components/parameters/pool"}]
    get: {summary: One pool with its endpoints, responses: {"200": {$ref: "#/components/responses/Pool"}, "404": {$ref: "#/components/responses/Problem"}}}
  /pools/{pool}/admin:
    parameters: [{$ref: "#/components/parameters/pool"}]
    put:
      summary: Set an override for all endpoints of a pool
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Admin"}
      responses: {"200": {$ref: "#/components/responses/AdminChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /pools/{pool}/endpoints:
    parameters: [{$ref: "#/components/parameters/pool"}]
    get: {summary: The endpoints of a pool in the order of the file, responses: {"200": {$ref: "#/components/responses/EndpointList"}, "404": {$ref: "#/components/responses/Problem"}}}
  /pools/{pool}/endpoints/{endpoint}:
    parameters: [{$ref: "#/components/parameters/pool"}, {$ref: "#/components/parameters/endpoint"}]
    get: {summary: One endpoint, responses: {"200": {$ref: "#/components/responses/Endpoint"}, "404": {$ref: "#/components/responses/Problem"}}}
  /pools/{pool}/endpoints/{endpoint}/admin:
    parameters: [{$ref: "#/components/parameters/pool"}, {$ref: "#/components/parameters/endpoint"}]
    put:
      summary: Set an override for one endpoint
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Admin"}
      responses: {"200": {$ref: "#/components/responses/AdminChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /pools/{pool}/endpoints/{endpoint}/resume:
    parameters: [{$ref: "#/components/parameters/pool"}, {$ref: "#/components/parameters/endpoint"}]
    post:
      summary: "End the wait of a recovered endpoint (hold, flap penalty, manual failback), so that it ramps up from now"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      responses: {"200": {$ref: "#/components/responses/Endpoint"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /endpoints:
    get:
      summary: "The endpoints of all pools in the order of the file, or only those of one region"
      parameters: [{name: region, in: query, schema: {type: string}}, {$ref: "#/components/parameters/limit"}, {$ref: "#/components/parameters/after"}]
      responses: {"200": {$ref: "#/components/responses/EndpointList"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}}
  /health:
    get:
      summary: "Every health check (endpoint, address family, monitor) with its result"
      parameters: [{name: pool, in: query, schema: {type: string}}, {$ref: "#/components/parameters/limit"}, {$ref: "#/components/parameters/after"}]
      responses: {"200": {$ref: "#/components/responses/HealthList"}, "404": {$ref: "#/components/responses/Problem"}}
  /health/votes:
    get:
      summary: "Endpoints with the vote of each probing region, and their history of the last day. Any node can answer; a standalone node is its own only probing region"
      parameters:
        - {name: pool, in: query, schema: {type: string}}
        - {name: only, in: query, description: "unwell: only endpoints that are checked and not up, fail during a panic, do not serve, have an override, or are unreachable from a region", schema: {enum: [unwell]}}
        - {name: without, in: query, description: "history: each history is an empty list", schema: {enum: [history]}}
        - {name: limit, in: query, description: "with hundreds of probing regions or monitors, a page may have fewer items", schema: {type: integer, minimum: 1, maximum: 1000, default: 200}}
        - {$ref: "#/components/parameters/after"}
      responses: {"200": {$ref: "#/components/responses/VoteList"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}}
  /health/check:
    post:
      summary: Run health checks now
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, required: [pool], additionalProperties: false, properties: {pool: {type: string}, endpoint: {type: [string, "null"], description: null or absent = all of the pool}}}}}
      responses: {"202": {$ref: "#/components/responses/HealthCheck"}, "404": {$ref: "#/components/responses/Problem"}}
  /health/push:
    post:
      summary: "Send a heartbeat on behalf of an endpoint, for its monitors of kind push"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, required: [pool, endpoint], additionalProperties: false, properties: {pool: {type: string}, endpoint: {type: string}, monitor: {type: [string, "null"], description: null or absent = all of kind push}, status: {enum: [up, down], description: default up}, text: {type: [string, "null"]}, load: {type: number}, connections: {type: number}, latency_ms: {type: number}, requests_per_s: {type: number}, errors: {type: number, maximum: 1}}}}}
      responses: {"200": {$ref: "#/components/responses/Heartbeat"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /signals:
    get:
      summary: "Signals: values from Prometheus, and pushed values. An unused signal is queried for the next ten seconds, so repeat the request while an item is `waiting`"
      parameters: [{name: name, in: query, description: only this signal, schema: {type: string}}]
      responses: {"200": {$ref: "#/components/responses/SignalList"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /signals/{signal}:
    parameters: [{name: signal, in: path, required: true, schema: {type: string}}]
    post:
      summary: Push the value of a signal
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, required: [value], additionalProperties: false, properties: {value: {type: number, minimum: 0}, region: {type: [string, "null"], description: null or absent = all regions that have no value of their own}}}}}
      responses: {"200": {$ref: "#/components/responses/Signal"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /zones:
    get: {summary: Zones served, parameters: [{$ref: "#/components/parameters/limit"}, {$ref: "#/components/parameters/after"}], responses: {"200": {$ref: "#/components/responses/ZoneList"}}}
  /zones/{zone}:
    parameters: [{$ref: "#/components/parameters/zone"}]
    get: {summary: One zone with its dynamic names, responses: {"200": {$ref: "#/components/responses/Zone"}, "404": {$ref: "#/components/responses/Problem"}}}
  /zones/{zone}/records:
    parameters: [{$ref: "#/components/parameters/zone"}]
    get:
      summary: "Records and dynamic names of a zone, paged. With order, search or type they are sorted by name and counted; otherwise their order is fixed but unsorted"
      parameters:
        - {name: name, in: query, description: "only this owner (relative to the zone, @ or absolute with a final dot)", schema: {type: string}}
        - {name: type, in: query, description: "only this record type", schema: {type: string}}
        - {name: search, in: query, description: "only records whose name or data contains this text, in any case", schema: {type: string, minLength: 1, maxLength: 255}}
        - {name: order, in: query, schema: {enum: [name]}}
        - {name: limit, in: query, description: default 100, schema: {type: integer, minimum: 1, maximum: 10000}}
        - {name: after, in: query, description: "the `next` of the previous page", schema: {type: integer, minimum: 0}}
      responses: {"200": {$ref: "#/components/responses/RecordList"}, "404": {$ref: "#/components/responses/Problem"}}
  /zones/{zone}/sets:
    parameters: [{$ref: "#/components/parameters/zone"}]
    get:
      summary: "The record sets that were written into a zone in addition to its file, by name and type; this also works for a zone that has left the configuration. Always paged, with at most 1000 per page"
      parameters:
        - {name: name, in: query, description: "relative to the zone, @, or in full", schema: {type: string}}
        - {name: type, in: query, schema: {type: string}}
        - {name: owner, in: query, schema: {type: string, minLength: 1}}
        - {name: hidden, in: query, description: only the sets that are stored but not served, schema: {type: boolean, default: false}}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/after"}
      responses: {"200": {$ref: "#/components/responses/RecordSetList"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
    post:
      summary: "Change written record sets, all steps or none. The status is 200 when the change is stored and this node serves it, and 504 when it is stored but not yet served here. A refusal has `refusal`, and usually `step`. An operator's `set` and `add` need a rule in the zone's `updates`, and otherwise get 403 with `no_rule`"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [changes]
              properties:
                changes: {type: array, minItems: 1, maxItems: 5000, items: {$ref: "#/components/schemas/RecordStep"}}
                owner: {type: string, minLength: 1, maxLength: 255, description: "default: the caller; another owner needs the role admin"}
                take_over: {type: boolean, description: change the sets of other owners too; needs the role admin}
                reason: {type: string, maxLength: 1000}
      responses: {"200": {$ref: "#/components/responses/RecordChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}, "504": {$ref: "#/components/responses/Problem"}}
  /zones/{zone}/move:
    parameters: [{$ref: "#/components/parameters/zone"}]
    get:
      summary: The state of a zone's move from or to another provider. Queries the parent and the name servers of both providers; needs the role operator
      parameters:
        - {name: from, in: query, description: "the other provider's servers as NAME[@ADDRESS], separated by commas; without from and to: those of the last request, or those that only the parent names", schema: {type: string}}
        - {name: to, in: query, description: the same for a move away from gtm, schema: {type: string}}
      responses: {"200": {$ref: "#/components/responses/ZoneMove"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /zones/{zone}/refresh:
    parameters: [{$ref: "#/components/parameters/zone"}]
    post:
      summary: Check the primaries of a secondary zone for changes now
      parameters:
        - {$ref: "#/components/parameters/dryRun"}
        - {name: force, in: query, description: "Transfer the zone from the first primary that answers, whatever its serial is", schema: {type: boolean, default: false}}
      responses: {"202": {$ref: "#/components/responses/ZoneRefresh"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /zones/{zone}/notify:
    parameters: [{$ref: "#/components/parameters/zone"}]
    post:
      summary: Send NOTIFY to the secondaries of a zone now
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      responses: {"202": {$ref: "#/components/responses/ZoneNotify"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /delegations:
    get:
      summary: Whether the parent of each zone leads to name servers that answer
      parameters:
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
        - {name: recheck, in: query, description: "Starts a new check of the first 20 zones. Ask again without it until no item is checking. It has no effect for the role viewer.", schema: {type: boolean}}
      responses: {"200": {$ref: "#/components/responses/DelegationList"}, "400": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /dnssec:
    get: {summary: "Zones that have or had DNSSEC keys, by name", parameters: [{$ref: "#/components/parameters/limit"}, {$ref: "#/components/parameters/after"}], responses: {"200": {$ref: "#/components/responses/ZoneKeysList"}}}
  /zones/{zone}/keys:
    parameters: [{$ref: "#/components/parameters/zone"}]
    get: {summary: "The DNSSEC keys of a zone, its DS record, and what the keys are waiting for", responses: {"200": {$ref: "#/components/responses/ZoneKeys"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}}
  /zones/{zone}/sign:
    parameters: [{$ref: "#/components/parameters/zone"}]
    post:
      summary: "Create or import the keys of a zone, which need not be configured yet; a zone that has keys keeps them"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string, maxLength: 1000}, algorithm: {type: string, description: "ecdsap256, ed25519 or rsasha256"}, split: {type: boolean, description: a ksk and a zsk}, keys: {$ref: "#/components/schemas/GivenKeys"}}}}}}
      responses: {"200": {$ref: "#/components/responses/ZoneKeys"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /zones/{zone}/roll:
    parameters: [{$ref: "#/components/parameters/zone"}]
    post:
      summary: "Start a key rollover of the zsk, or else of the only key; another algorithm replaces all keys"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string, maxLength: 1000}, key: {enum: [zsk, ksk]}, algorithm: {type: string, description: "ecdsap256, ed25519 or rsasha256"}, split: {type: boolean, description: a ksk and a zsk}, keys: {$ref: "#/components/schemas/GivenKeys"}}}}}}
      responses: {"200": {$ref: "#/components/responses/ZoneKeys"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /zones/{zone}/unsign:
    parameters: [{$ref: "#/components/parameters/zone"}]
    post:
      summary: Start turning DNSSEC off; refused while the parent is seen to have a DS record
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string, maxLength: 1000}, cds: {type: boolean, description: "start although the parent has a DS record, and publish a CDS record that asks for its removal"}, anyway: {type: boolean, description: turn it off at once; only for when all name servers have lost the private keys}}}}}}
      responses: {"200": {$ref: "#/components/responses/ZoneKeys"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /zones/{zone}/cancel:
    parameters: [{$ref: "#/components/parameters/zone"}]
    post:
      summary: "Cancel a key rollover that has not switched yet, or the unsigning of a zone"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string, maxLength: 1000}}}}}}
      responses: {"200": {$ref: "#/components/responses/ZoneKeys"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /zones/{zone}/vouch:
    parameters: [{$ref: "#/components/parameters/zone"}]
    post:
      summary: Confirm that the parent has made the change that gtm is waiting for
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string, maxLength: 1000}, ds_ttl_seconds: {type: integer, minimum: 1, maximum: 604800}, anyway: {type: boolean, description: confirm although gtm sees the opposite}, name_servers: {type: boolean, description: "confirms nothing about the parent; instead, this rollover stops waiting for the servers in the zone's NS set"}}}}}}
      responses: {"200": {$ref: "#/components/responses/ZoneKeys"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /zones/{zone}/backup:
    parameters: [{$ref: "#/components/parameters/zone"}]
    post:
      summary: Write the private keys in BIND's format into the node's data_dir; works only over the unix socket
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string, maxLength: 1000}}}}}}
      responses: {"200": {$ref: "#/components/responses/ZoneKeysBackup"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /names:
    get:
      summary: "The dynamic names of all zones: first the unserved, then the degraded, then the rest, each in the order of the configuration"
      parameters:
        - {name: limit, in: query, description: default 100, schema: {type: integer, minimum: 1, maximum: 1000}}
        - {name: after, in: query, description: "the `next` of the previous page; a name whose state changes in the meantime may be missed or listed twice", schema: {type: integer, minimum: 0}}
        - {name: search, in: query, description: "only names that contain this text, ignoring case", schema: {type: string, maxLength: 255}}
      responses: {"200": {$ref: "#/components/responses/NameList"}, "400": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /policies:
    get: {summary: Policies, parameters: [{$ref: "#/components/parameters/limit"}, {$ref: "#/components/parameters/after"}, {name: followed, in: query, description: "true: only policies that an outside DNS provider follows", schema: {type: boolean}}], responses: {"200": {$ref: "#/components/responses/PolicyList"}}}
  /policies/{policy}:
    parameters: [{name: policy, in: path, required: true, schema: {type: string}}]
    get: {summary: One policy with its routes and targets, responses: {"200": {$ref: "#/components/responses/Policy"}, "404": {$ref: "#/components/responses/Problem"}}}
  /policies/{policy}/latency:
    parameters: [{name: policy, in: path, required: true, schema: {type: string}}]
    put:
      summary: Upload a table that replaces the file of a latency policy; the response comes when the table is active
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, description: at most 64 MiB, content: {text/plain: {schema: {type: string}}}}
      responses: {"200": {$ref: "#/components/responses/LatencyTable"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "413": {$ref: "#/components/responses/Problem"}, "422": {$ref: "#/components/responses/Problem"}}
    delete:
      summary: "Discard the uploaded table, so that the policy uses its file again"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      responses: {"200": {$ref: "#/components/responses/LatencyTable"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /regions:
    get: {summary: Regions with their health, responses: {"200": {$ref: "#/components/responses/RegionList"}}}
  /regions/{region}:
    parameters: [{$ref: "#/components/parameters/region"}]
    get: {summary: One region, responses: {"200": {$ref: "#/components/responses/Region"}, "404": {$ref: "#/components/responses/Problem"}}}
  /regions/{region}/admin:
    parameters: [{$ref: "#/components/parameters/region"}]
    put:
      summary: Set an override for all endpoints of a region
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Admin"}
      responses: {"200": {$ref: "#/components/responses/AdminChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /regions/{region}/emergency:
    parameters: [{$ref: "#/components/parameters/region"}]
    put:
      summary: "Drain a region for a time (drain), or remove its override (auto), without etcd: the nodes pass the change on. The response comes within 5 s, and in a cluster has `emergency`. The status is also 409 if the drain would leave a name without an answer"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [state], additionalProperties: false, properties: {state: {enum: [drain, auto]}, reason: {type: [string, "null"]}, for_s: {type: [number, "null"], minimum: 1, maximum: 86400, description: the duration of a drain; default 7200}, override_rules: {type: [array, "null"], items: {type: string}}}}}}}
      responses: {"200": {$ref: "#/components/responses/AdminChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /emergency:
    get: {summary: "The emergency overrides that this node knows, newest first; at most 256", responses: {"200": {$ref: "#/components/responses/EmergencyList"}}}
  /nodes:
    get: {summary: The nodes of the cluster, responses: {"200": {$ref: "#/components/responses/NodeList"}}}
  /nodes/{node}/admin:
    parameters: [{name: node, in: path, required: true, schema: {type: string}}]
    put:
      summary: "Drain a node (drain), or end that (auto). A drained node still answers DNS queries, but does not vote or lead, and its /readyz returns 503"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Admin"}
      responses: {"200": {$ref: "#/components/responses/AdminChange"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /nodes/{node}/forget:
    parameters: [{name: node, in: path, required: true, schema: {type: string}}]
    post:
      summary: Remove a node that is permanently gone
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string, maxLength: 1000}}}}}}
      responses: {"200": {$ref: "#/components/responses/NodeForgotten"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /leader:
    get: {summary: The leader, responses: {"200": {$ref: "#/components/responses/Leader"}, "409": {$ref: "#/components/responses/Problem"}}}
  /leader/resign:
    post:
      summary: "Make the leader step down; any node accepts this. The response comes when another node leads, and that node is the item (with dryRun: the current leader)"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      responses: {"200": {$ref: "#/components/responses/Leader"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /audit:
    get:
      summary: "The audit log: who changed what and why, oldest first unless order says otherwise; without after or before, the newest entries"
      parameters:
        - {name: order, in: query, schema: {enum: [oldest, newest], default: oldest}}
        - {name: before, in: query, description: "with order=newest: the `next` of the previous page", schema: {type: integer, minimum: 1}}
        - {name: after, in: query, schema: {type: integer, minimum: 0}}
        - {name: limit, in: query, description: default 100, schema: {type: integer, minimum: 1, maximum: 1000}}
      responses: {"200": {$ref: "#/components/responses/AuditList"}}
  /audit/export:
    get:
      summary: "The audit log as it is stored, one line per entry; the last line of the last page is the head of the hash chain"
      parameters:
        - {name: after, in: query, description: the number of the last entry of the previous page, schema: {type: integer, minimum: 0}}
        - {name: limit, in: query, description: default 1000, schema: {type: integer, minimum: 1, maximum: 1000}}
      responses: {"200": {description: "the entries; nothing while there are none", content: {application/jsonl: {schema: {type: string}}}}, "503": {$ref: "#/components/responses/Problem"}}
  /audit/trust:
    post:
      summary: "Record the fingerprints of a new CA, or of what etcd trusts. A repetition of the last record adds no entry"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [verb, after], additionalProperties: false, properties: {verb: {enum: [cert rotate, store secure]}, before: {type: [string, "null"], maxLength: 1000}, after: {type: string, minLength: 1, maxLength: 1000}, reason: {type: [string, "null"], maxLength: 1000}}}}}}
      responses: {"200": {$ref: "#/components/responses/TrustChange"}, "400": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /audit/verify:
    get: {summary: Whether the hash chain of the audit log is intact, parameters: [{name: recent, in: query, description: "true is cheap: a check from the last 10 minutes (for a broken chain, from the last minute) is reused, and only newer entries are read. Otherwise all entries are read now", schema: {type: boolean}}], responses: {"200": {$ref: "#/components/responses/AuditCheck"}, "503": {$ref: "#/components/responses/Problem"}}}
  /snapshots/{verb}:
    parameters: [{name: verb, in: path, required: true, schema: {enum: [save, restore, adopt]}}]
    post:
      summary: "Save gtm's data in etcd to a new file on the node's host, restore such a file, or adopt the current contents of etcd. Over the network, a save can write only into data_dir/snapshots; 409 means that the name is taken. Restore and adopt need the role breakglass and a reason. Adopting an etcd that was restored from a backup reports what is lost. As a dry run, adopt only reports that, and restore only reports what it would replace"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, additionalProperties: false, properties: {path: {type: string}, reason: {type: [string, "null"]}, keep: {type: boolean, description: "adopt: first write the overrides and the active configuration revision, as this node knows them, back into etcd"}}}}}
      responses: {"200": {$ref: "#/components/responses/Snapshot"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "422": {$ref: "#/components/responses/Problem"}}
  /store/recover:
    post:
      summary: "Write the newest saved copy of any node into an empty etcd, with a higher epoch; needs the role breakglass and a reason. A dry run compares the copies, even without an etcd, and returns 200 whatever it finds. The request may take minutes"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: [string, "null"]}, node: {type: [string, "null"], description: "the node whose copy is used; default: the one with the newest copy"}, plan: {type: [string, "null"], description: the plan of a dry run; the status is 409 if a different copy would be written}}}}}
      responses: {"200": {$ref: "#/components/responses/StoreRecovery"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /traffic:
    get: {summary: The regions from which users are being shifted away, responses: {"200": {$ref: "#/components/responses/TrafficList"}}}
  /fates:
    get:
      summary: "What the loss of each failure domain would take down: majorities, synchronous standbys, failover targets, DNS answers and capacity"
      parameters:
        - {name: limit, in: query, description: "the number of failure domains, the worst first; default 100", schema: {type: integer, minimum: 1, maximum: 10000}}
      responses: {"200": {$ref: "#/components/responses/Fates"}, "400": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /capacity:
    get:
      summary: "Whether the other regions could carry a lost one; 409 without a section `capacity` or scaling targets"
      parameters:
        - {name: pool, in: query, description: only the service of this pool, schema: {type: string}}
        - {name: limit, in: query, description: "the number of services, the worst first; default 20", schema: {type: integer, minimum: 1, maximum: 1000}}
      responses: {"200": {$ref: "#/components/responses/Capacity"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /capacity/forecast:
    get:
      summary: "Demand 5 and 30 minutes ahead, and its growth; one item for each pool and region, at most 512"
      parameters:
        - {name: pool, in: query, description: only this pool, schema: {type: string}}
        - {name: history, in: query, description: include the last day; needs pool, schema: {type: boolean}}
      responses: {"200": {$ref: "#/components/responses/ForecastList"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /capacity/simulate:
    get:
      summary: "Simulate the loss of regions, minute by minute; nothing is changed"
      parameters:
        - {name: lose, in: query, required: true, description: "a region, or up to 16 separated by commas", schema: {type: string}}
        - {name: from, in: query, description: "normal: from a day on which everything serves; default now", schema: {enum: [now, normal]}}
        - {name: pool, in: query, description: only the service of this pool, schema: {type: string}}
        - {name: limit, in: query, description: "the number of services, the worst first; default 20", schema: {type: integer, minimum: 1, maximum: 1000}}
      responses: {"200": {$ref: "#/components/responses/CapacitySimulation"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /capacity/promise:
    get:
      summary: "The monthly cost of each recovery objective, and the result of each past loss"
      parameters:
        - {name: pool, in: query, description: only the service of this pool, schema: {type: string}}
        - {name: limit, in: query, description: "the number of services, those with a scaling target first; default 20", schema: {type: integer, minimum: 1, maximum: 1000}}
      responses: {"200": {$ref: "#/components/responses/CapacityPromise"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /traffic/flows:
    get: {summary: "Users who are not in the region of their first choice; the largest 1,000 flows, the largest first", responses: {"200": {$ref: "#/components/responses/FlowList"}}}
  /traffic/users:
    get: {summary: "How many queries arrive, which regions their clients prefer, and how many were answered", responses: {"200": {$ref: "#/components/responses/Users"}, "503": {$ref: "#/components/responses/Problem"}}}
  /traffic/{region}:
    parameters: [{$ref: "#/components/parameters/region"}]
    put:
      summary: "Shift the users of a region away in steps (shift), pause the shift (hold), continue it (resume), or bring all users back (undo)"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Shift"}
      responses: {"200": {$ref: "#/components/responses/AdminChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /overrides:
    get: {summary: "All active overrides, by their keys", responses: {"200": {$ref: "#/components/responses/OverrideList"}}}
  /overrides/clear:
    post:
      summary: Remove an override by its key
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Clear"}
      responses: {"200": {$ref: "#/components/responses/AdminChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /rules:
    get: {summary: The active safety rules, responses: {"200": {$ref: "#/components/responses/RuleList"}}}
  /switches/{switch}:
    parameters: [{name: switch, in: path, required: true, schema: {type: string}}]
    put:
      summary: Set a switch that gate and assertion rules read
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Switch"}
      responses: {"200": {$ref: "#/components/responses/AdminChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /fleets:
    get:
      summary: Scaling targets with their minimum replicas
      responses: {"200": {$ref: "#/components/responses/FleetList"}}
  /fleets/{fleet}:
    parameters: [{name: fleet, in: path, required: true, schema: {type: string}}]
    get:
      summary: "One scaling target, with the reasons for its minimum replicas"
      responses: {"200": {$ref: "#/components/responses/Fleet"}, "404": {$ref: "#/components/responses/Problem"}}
  /costs:
    get: {summary: "What each scaling target costs, compared with its plan", responses: {"200": {$ref: "#/components/responses/FleetCostList"}, "503": {$ref: "#/components/responses/Problem"}}}
  /fleets/{fleet}/mix:
    parameters: [{name: fleet, in: path, required: true, schema: {type: string}}]
    get:
      summary: "What one scaling target costs, and its mix of instances"
      responses: {"200": {$ref: "#/components/responses/FleetCost"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /fleets/{fleet}/schedule:
    parameters: [{name: fleet, in: path, required: true, schema: {type: string}}]
    get:
      summary: A scaling target's schedules and events for the next seven days
      responses: {"200": {$ref: "#/components/responses/FleetSchedule"}, "404": {$ref: "#/components/responses/Problem"}}
  /fleets/{fleet}/start:
    parameters: [{name: fleet, in: path, required: true, schema: {type: string}}]
    post:
      summary: "Check that a scaling target's providers would accept changes, and let gtm set its minimum replicas"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Reason"}
      responses: {"200": {$ref: "#/components/responses/FleetChange"}, "202": {$ref: "#/components/responses/FleetChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /fleets/{fleet}/pause:
    parameters: [{name: fleet, in: path, required: true, schema: {type: string}}]
    post:
      summary: Leave the minimum replicas of a scaling target as they are
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Reason"}
      responses: {"200": {$ref: "#/components/responses/FleetChange"}, "202": {$ref: "#/components/responses/FleetChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /fleets/{fleet}/stop:
    parameters: [{name: fleet, in: path, required: true, schema: {type: string}}]
    post:
      summary: "Restore a scaling target's own minimum replicas, and return to dry-run mode"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Reason"}
      responses: {"200": {$ref: "#/components/responses/FleetChange"}, "202": {$ref: "#/components/responses/FleetChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /fleets/{fleet}/scale:
    parameters: [{name: fleet, in: path, required: true, schema: {type: string}}]
    post:
      summary: Raise the minimum replicas of a scaling target for a time
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/FleetScale"}}}}
      responses: {"200": {$ref: "#/components/responses/FleetChange"}, "202": {$ref: "#/components/responses/FleetChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /automation:
    get: {summary: Whether automatic traffic decisions are paused, responses: {"200": {$ref: "#/components/responses/Automation"}}}
    put:
      summary: "Pause automatic traffic decisions (for an hour unless until says otherwise, at most 7 days), or resume them (auto)"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Automation"}
      responses: {"200": {$ref: "#/components/responses/AdminChange"}, "400": {$ref: "#/components/responses/Problem"}}
  /groups:
    get:
      summary: Database clusters with their members
      responses: {"200": {$ref: "#/components/responses/GroupList"}}
  /groups/{group}:
    parameters: [{$ref: "#/components/parameters/group"}]
    get:
      summary: One database cluster with its past primaries
      responses: {"200": {$ref: "#/components/responses/Group"}, "404": {$ref: "#/components/responses/Problem"}}
  /groups/{group}/lag:
    parameters: [{$ref: "#/components/parameters/group"}]
    get:
      summary: "The replication lag of each member over the last hour, as far as this node has seen it since its start"
      responses: {"200": {$ref: "#/components/responses/GroupLag"}, "404": {$ref: "#/components/responses/Problem"}}
  /groups/{group}/preflight:
    parameters: [{$ref: "#/components/parameters/group"}]
    get:
      summary: "Unsafe settings, and the proofs of an automatic failover"
      responses: {"200": {$ref: "#/components/responses/GroupPreflight"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /groups/{group}/trial:
    parameters: [{$ref: "#/components/parameters/group"}]
    get:
      summary: "What an adoption would change, or why it is refused; 409 blocked on a standalone node, and for a database cluster that is already applied"
      responses: {"200": {$ref: "#/components/responses/GroupTrial"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
    post:
      summary: "Let the agents inspect a database cluster of a configuration that is not applied yet. They change nothing, and keep reporting for five to ten minutes; POST /intent adopts the database cluster"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, description: at most 64 MiB, content: {application/json: {schema: {$ref: "#/components/schemas/IntentProposal"}}}}
      responses: {"200": {$ref: "#/components/responses/GroupTrial"}, "202": {$ref: "#/components/responses/GroupTrial"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "413": {$ref: "#/components/responses/Problem"}, "422": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /groups/{group}/why:
    parameters: [{$ref: "#/components/parameters/group"}]
    get:
      summary: The current result of every safety check (gate) of an automatic failover
      responses: {"200": {$ref: "#/components/responses/GroupPlan"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /groups/{group}/failover:
    parameters: [{$ref: "#/components/parameters/group"}]
    post:
      summary: Replace a failed primary
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Failover"}
      responses: {"200": {$ref: "#/components/responses/GroupPlan"}, "202": {$ref: "#/components/responses/GroupPlan"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /groups/{group}/switchover:
    parameters: [{$ref: "#/components/parameters/group"}]
    post:
      summary: Move a healthy primary to another member
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Switchover"}
      responses: {"200": {$ref: "#/components/responses/GroupPlan"}, "202": {$ref: "#/components/responses/GroupPlan"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /groups/{group}/failback:
    parameters: [{$ref: "#/components/parameters/group"}]
    post:
      summary: Switch over to the member that was the primary before the last move
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Failback"}
      responses: {"200": {$ref: "#/components/responses/GroupPlan"}, "202": {$ref: "#/components/responses/GroupPlan"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /groups/{group}/maintenance:
    parameters: [{$ref: "#/components/parameters/group"}]
    post:
      summary: Turn maintenance mode on or off for one member or for all
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Maintenance"}
      responses: {"200": {$ref: "#/components/responses/MemberChange"}, "202": {$ref: "#/components/responses/MemberChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /groups/{group}/rebuild:
    parameters: [{$ref: "#/components/parameters/group"}]
    post:
      summary: "Delete the data of a standby, and copy it again"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Rebuild"}
      responses: {"200": {$ref: "#/components/responses/MemberChange"}, "202": {$ref: "#/components/responses/MemberChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /groups/{group}/restart:
    parameters: [{$ref: "#/components/parameters/group"}]
    post:
      summary: "Restart the server of one member: a standby once no write waits for it, or a PostgreSQL primary in place. Its agent has done that when the member has another `process`"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Rebuild"}
      responses: {"200": {$ref: "#/components/responses/MemberChange"}, "202": {$ref: "#/components/responses/MemberChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /groups/{group}/dismiss-rows:
    parameters: [{$ref: "#/components/parameters/group"}]
    post:
      summary: "Delete a set of lost rows that a member keeps. Its agent has done that when the member's `lost_rows` has another folder, or is null"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/DismissRows"}
      responses: {"200": {$ref: "#/components/responses/MemberChange"}, "202": {$ref: "#/components/responses/MemberChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /groups/{group}/undo:
    parameters: [{$ref: "#/components/parameters/group"}]
    get:
      summary: "The delayed member, and what the last search of its WAL has found"
      responses: {"200": {$ref: "#/components/responses/Undo"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
    post:
      summary: "Hold or release the delayed member, search its WAL, or stop it before a transaction (look). Its agent has done that when delay.settled, or search.done, is true for the same `asked`"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Undo"}
      responses: {"200": {$ref: "#/components/responses/Undo"}, "202": {$ref: "#/components/responses/Undo"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /groups/{group}/undo/run:
    parameters: [{$ref: "#/components/parameters/group"}]
    post:
      summary: "Take the whole database cluster back to before a transaction. Two different users must send the same request within 15 minutes; the first gets 409"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/UndoRun"}
      responses: {"200": {$ref: "#/components/responses/GroupPlan"}, "202": {$ref: "#/components/responses/GroupPlan"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /groups/{group}/changes:
    parameters: [{$ref: "#/components/parameters/group"}]
    get:
      summary: "Wait for changes of keys after a revision. After 410 compacted, list the keys again, and continue from the listing's revision"
      parameters: [{$ref: "#/components/parameters/kvPrefix"}, {name: after, in: query, description: "the `revision` of an earlier response; without it, the current revision is returned at once", schema: {type: integer, minimum: 1}}, {name: wait_s, in: query, schema: {type: integer, minimum: 0, maximum: 25, default: 20}}]
      responses: {"200": {$ref: "#/components/responses/KvChanges"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "410": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /groups/{group}/dead:
    parameters: [{$ref: "#/components/parameters/group"}]
    get:
      summary: "The keys that the asynchronous copy `member` has refused"
      parameters: [{$ref: "#/components/parameters/kvMember"}, {$ref: "#/components/parameters/kvLimit"}, {$ref: "#/components/parameters/kvPage"}]
      responses: {"200": {$ref: "#/components/responses/KvKeys"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /kv/{group}:
    parameters: [{$ref: "#/components/parameters/group"}]
    get:
      summary: "Keys and values, sorted by key. A page may be short or empty and still have a `next`"
      parameters: [{$ref: "#/components/parameters/kvPrefix"}, {$ref: "#/components/parameters/kvLimit"}, {$ref: "#/components/parameters/kvPage"}, {$ref: "#/components/parameters/kvRead"}, {$ref: "#/components/parameters/kvMember"}, {$ref: "#/components/parameters/kvMinRevision"}]
      responses: {"200": {$ref: "#/components/responses/KvKeys"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "410": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /kv/{group}/{key+}:
    parameters: [{$ref: "#/components/parameters/group"}, {name: key+, in: path, required: true, description: "the rest of the path, including slashes; UTF-8, at most 1024 bytes", schema: {type: string}}]
    get:
      summary: "The value of a key. The header ETag is key_revision, Gtm-Revision is revision, and Gtm-Age is a copy's age in seconds. The 404 for a missing key has `revision` too; 409 deadletter means that the copy has refused the key"
      parameters: [{$ref: "#/components/parameters/kvRead"}, {$ref: "#/components/parameters/kvMember"}, {$ref: "#/components/parameters/kvMinRevision"}, {name: raw, in: query, description: "the bytes, as application/octet-stream", schema: {type: boolean}}]
      responses: {"200": {$ref: "#/components/responses/KvKey"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
    put:
      summary: "Write a value. After 504 indeterminate (with `id`), 500 or no response, the write may have happened. After 412 conflict, 413 toolarge, 422 idused, 503 unavailable or 507 nospace, this request wrote nothing"
      parameters: [{$ref: "#/components/parameters/kvId"}, {$ref: "#/components/parameters/kvAcks"}, {$ref: "#/components/parameters/kvIfMatch"}, {$ref: "#/components/parameters/kvIfNoneMatch"}, {$ref: "#/components/parameters/dryRun"}]
      requestBody: {description: "the value's bytes, at most 256 KiB", content: {application/octet-stream: {schema: {type: string}}}}
      responses: {"200": {$ref: "#/components/responses/KvWrite"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "412": {$ref: "#/components/responses/Problem"}, "413": {$ref: "#/components/responses/Problem"}, "422": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}, "504": {$ref: "#/components/responses/Problem"}, "507": {$ref: "#/components/responses/Problem"}}
    delete:
      summary: Delete a key; the status is 200 even if it did not exist. Other statuses are as for put
      parameters: [{$ref: "#/components/parameters/kvId"}, {$ref: "#/components/parameters/kvAcks"}, {$ref: "#/components/parameters/kvIfMatch"}, {$ref: "#/components/parameters/kvIfNoneMatch"}, {$ref: "#/components/parameters/dryRun"}]
      responses: {"200": {$ref: "#/components/responses/KvWrite"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "412": {$ref: "#/components/responses/Problem"}, "422": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}, "504": {$ref: "#/components/responses/Problem"}}
  /regions/{region}/why:
    parameters: [{name: region, in: path, required: true, schema: {type: string}}]
    get:
      summary: The current result of every safety check (gate) of a failover of the region
      responses: {"200": {$ref: "#/components/responses/RegionPlan"}, "404": {$ref: "#/components/responses/Problem"}}
  /regions/{region}/failover:
    parameters: [{name: region, in: path, required: true, schema: {type: string}}]
    post:
      summary: Move the users and the primaries out of a region
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/RegionFailover"}
      responses: {"200": {$ref: "#/components/responses/RegionPlan"}, "202": {$ref: "#/components/responses/RegionPlan"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /plans:
    get:
      summary: Runbooks (plans) with their versions and last evaluations
      responses: {"200": {$ref: "#/components/responses/PlanList"}, "503": {$ref: "#/components/responses/Problem"}}
  /plans/{plan}:
    parameters: [{name: plan, in: path, required: true, schema: {type: string}}]
    get:
      summary: One runbook with its steps
      responses: {"200": {$ref: "#/components/responses/Plan"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /plans/{plan}/evaluations:
    parameters: [{name: plan, in: path, required: true, schema: {type: string}}]
    get:
      summary: Check whether a runbook could run now
      parameters: [{name: with, in: query, description: "the values of the runbook's parameters as a JSON object; default: each set that its evaluate key or a drill gives", schema: {type: string}}]
      responses: {"200": {$ref: "#/components/responses/PlanEvaluationList"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /plans/{plan}/run:
    parameters: [{name: plan, in: path, required: true, schema: {type: string}}]
    post:
      summary: Run a runbook
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {content: {application/json: {schema: {type: object, additionalProperties: false, properties: {with: {type: [object, "null"], additionalProperties: {type: string}}, plan: {type: [string, "null"], description: run only if version or plan_hash still has this value}, force: {type: [boolean, "null"], description: run although the evaluation is not green; needs a reason}, override_rules: {type: [array, "null"], items: {type: string}}, reason: {type: [string, "null"]}}}}}}
      responses: {"200": {$ref: "#/components/responses/PlanEvaluation"}, "202": {$ref: "#/components/responses/PlanEvaluation"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /plan-runs/{run}/approve:
    parameters: [{name: run, in: path, required: true, description: "the id of the run's operation, or the name of a runbook that is running", schema: {type: string}}]
    post:
      summary: "Approve a runbook, so that the steps after its approve step can start"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {content: {application/json: {schema: {type: object, additionalProperties: false, properties: {step: {type: [string, "null"]}, plan: {type: [string, "null"], description: approve only if plan_hash still has this value}, reason: {type: [string, "null"]}}}}}}
      responses: {"200": {$ref: "#/components/responses/PlanRunChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /plan-runs/{run}/skip:
    parameters: [{name: run, in: path, required: true, description: "the id of the run's operation, or the name of a runbook that is running", schema: {type: string}}]
    post:
      summary: Skip a blocked step
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {content: {application/json: {schema: {type: object, additionalProperties: false, properties: {step: {type: string}, reason: {type: [string, "null"]}}}}}}
      responses: {"200": {$ref: "#/components/responses/PlanRunChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /regions/{region}/failback:
    parameters: [{name: region, in: path, required: true, schema: {type: string}}]
    post:
      summary: Bring the primaries and the users back to a region
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/RegionFailback"}
      responses: {"200": {$ref: "#/components/responses/RegionPlan"}, "202": {$ref: "#/components/responses/RegionPlan"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /drills:
    get:
      summary: Drills with their last runs and their next run
      parameters: [{name: runs, in: query, schema: {type: integer, minimum: 1, maximum: 30, default: 5}, description: the number of runs for each drill}]
      responses: {"200": {$ref: "#/components/responses/DrillList"}, "400": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /drills/abort:
    post:
      summary: "Abort the running drill, and bring the users back"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/DrillAbort"}}}}
      responses: {"200": {$ref: "#/components/responses/OperationChange"}, "202": {$ref: "#/components/responses/OperationChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /drills/{drill}:
    parameters: [{name: drill, in: path, required: true, schema: {type: string}}]
    get:
      summary: "One drill with all its runs"
      responses: {"200": {$ref: "#/components/responses/Drill"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /drills/{drill}/reports:
    parameters: [{name: drill, in: path, required: true, schema: {type: string}}]
    get:
      summary: "The runs of a drill whose reports are kept, newest first; runs before the last 60 have only id, outcome, region and began"
      responses: {"200": {$ref: "#/components/responses/DrillRunList"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /drills/{drill}/run:
    parameters: [{name: drill, in: path, required: true, schema: {type: string}}]
    post:
      summary: Run a drill now; a dry run returns its precheck
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/DrillOrder"}}}}
      responses: {"200": {$ref: "#/components/responses/DrillReport"}, "202": {$ref: "#/components/responses/DrillStart"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /drill-reports/{report}:
    parameters: [{name: report, in: path, required: true, schema: {type: string}, description: the id of the run's operation}]
    get:
      summary: "The report of a run, with its notes"
      responses: {"200": {$ref: "#/components/responses/DrillReport"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /drill-reports/{report}/notes:
    parameters: [{name: report, in: path, required: true, schema: {type: string}, description: the id of the run's operation}]
    post:
      summary: "Add a finding to a report"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/DrillFinding"}}}}
      responses: {"200": {$ref: "#/components/responses/DrillNote"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /drill-reports/{report}/sign:
    parameters: [{name: report, in: path, required: true, schema: {type: string}, description: the id of the run's operation}]
    post:
      summary: Sign off a report
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/DrillSignOff"}}}}
      responses: {"200": {$ref: "#/components/responses/DrillNote"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /calendars:
    get:
      summary: Upcoming drill runs
      parameters: [{name: days, in: query, schema: {type: integer, minimum: 1, maximum: 366, default: 35}}]
      responses: {"200": {$ref: "#/components/responses/DrillSlotList"}, "400": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /operations:
    get:
      summary: "The journal of operations: unfinished ones first, then the newest"
      parameters: [{name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000}}, {name: subject, in: query, description: such as group/orders or region/eu-west, schema: {type: string}}]
      responses: {"200": {$ref: "#/components/responses/OperationList"}}
  /operations/{operation}:
    parameters: [{$ref: "#/components/parameters/operation"}]
    get:
      summary: "One operation with its steps, and the operator's options"
      responses: {"200": {$ref: "#/components/responses/Operation"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /operations/{operation}/certificate:
    parameters: [{$ref: "#/components/parameters/operation"}]
    get:
      summary: The failover record of a finished failover or switchover
      responses: {"200": {$ref: "#/components/responses/OperationCertificate"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /operations/{operation}/resume:
    parameters: [{$ref: "#/components/parameters/operation"}]
    post:
      summary: Retry the current step of a blocked (PARKED) operation
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Reason"}
      responses: {"200": {$ref: "#/components/responses/OperationChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /operations/{operation}/abort:
    parameters: [{$ref: "#/components/parameters/operation"}]
    post:
      summary: Abort an operation and undo it
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Reason"}
      responses: {"200": {$ref: "#/components/responses/OperationChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /operations/{operation}/approve:
    parameters: [{$ref: "#/components/parameters/operation"}]
    post:
      summary: Approve a failover that is waiting for an approval
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Approve"}
      responses: {"200": {$ref: "#/components/responses/GroupPlan"}, "202": {$ref: "#/components/responses/GroupPlan"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /operations/{operation}/resolve:
    parameters: [{$ref: "#/components/parameters/operation"}]
    post:
      summary: "Continue without what the operation is waiting for, and accept the loss"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Resolve"}
      responses: {"200": {$ref: "#/components/responses/OperationChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /geo:
    get: {summary: GeoIP databases and class maps, responses: {"200": {$ref: "#/components/responses/Geo"}}}
  /geo/lookup:
    get:
      summary: Where the GeoIP databases locate an address
      parameters: [{name: address, in: query, required: true, schema: {type: string}}]
      responses: {"200": {$ref: "#/components/responses/GeoLookup"}, "400": {$ref: "#/components/responses/Problem"}}
  /explain:
    get:
      summary: "Which answer a client gets for a name, and why"
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}}
        - {name: type, in: query, description: default A, schema: {type: string}}
        - {name: client, in: query, required: true, description: "ADDRESS or ADDRESS/LENGTH", schema: {type: string}}
        - {name: resolver, in: query, description: "the resolver's address, which decides when the client's says nothing about its location; default 127.0.0.1", schema: {type: string}}
      responses: {"200": {$ref: "#/components/responses/Explain"}, "400": {$ref: "#/components/responses/Problem"}}
  /config:
    get:
      summary: "The active cluster configuration, with defaults filled in; below the role admin, stars replace what may be a secret"
      parameters:
        - {name: section, in: query, description: "only this top-level key, such as pools; nothing if the configuration lacks it", schema: {type: string}}
        - {name: name, in: query, description: "of a section that is a list, only the item with this name", schema: {type: string}}
      responses: {"200": {$ref: "#/components/responses/Config"}, "400": {$ref: "#/components/responses/Problem"}}
  /config/schema:
    get:
      summary: JSON Schema (2020-12) of a configuration file
      parameters: [{name: kind, in: query, description: "default intent, which stands for cluster.yaml", schema: {enum: [intent, node]}}]
      responses: {"200": {$ref: "#/components/responses/ConfigSchema"}}
  /config/validate:
    post:
      summary: Check a cluster configuration without applying it
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/yaml: {schema: {type: string}}}}
      responses: {"200": {$ref: "#/components/responses/Validation"}, "413": {$ref: "#/components/responses/Problem"}}
  /intent:
    get:
      summary: "The revision of the configuration that was applied to the cluster, and the one that this node serves"
      responses: {"200": {$ref: "#/components/responses/IntentRevision"}, "422": {$ref: "#/components/responses/Problem"}}
    post:
      summary: "Apply a cluster configuration. It is checked as a node would load it, tried on one node and then one region, and then activated everywhere. The status is 202 if it is still rolling out after nine minutes; 409 if expect_rev is not the current revision or another revision is rolling out; 422 blocked for a mass delete; and 422 takenback if it was reverted"
      parameters: [{$ref: "#/components/parameters/dryRun"}, {$ref: "#/components/parameters/now"}, {$ref: "#/components/parameters/follow"}, {name: limit, in: query, description: "the most objects, and lines per file, that diff shows; default 500 and 10", schema: {type: integer, minimum: 1, maximum: 100000}}]
      requestBody: {required: true, description: at most 64 MiB, content: {application/json: {schema: {$ref: "#/components/schemas/IntentProposal"}}}}
      responses: {"200": {$ref: "#/components/responses/IntentChange"}, "202": {$ref: "#/components/responses/IntentChange"}, "400": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "413": {$ref: "#/components/responses/Problem"}, "422": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /intent/history:
    get:
      summary: "The revisions of the configuration that you can roll back to, newest first"
      parameters: [{name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 10000, default: 50}}]
      responses: {"200": {$ref: "#/components/responses/IntentHistory"}, "422": {$ref: "#/components/responses/Problem"}}
  /intent/rollout:
    get:
      summary: The current or the last rollout of a revision
      responses: {"200": {$ref: "#/components/responses/Rollout"}, "422": {$ref: "#/components/responses/Problem"}}
  /intent/rollout/abort:
    post:
      summary: Revert the revision that is rolling out; 404 if there is none
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: [string, "null"], maxLength: 256}}}}}}
      responses: {"200": {$ref: "#/components/responses/Rollout"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "422": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /intent/diff:
    get:
      summary: "The differences between two revisions; its files start with cluster.yaml, and include lines; below the role admin, a cluster.yaml that may hold a secret has none"
      parameters:
        - {name: from, in: query, description: "default: the parent of to; 0 = nothing", schema: {type: integer, minimum: 0}}
        - {name: to, in: query, description: "default: the current one", schema: {type: integer, minimum: 1}}
      responses: {"200": {$ref: "#/components/responses/IntentDiff"}, "404": {$ref: "#/components/responses/Problem"}, "422": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /intent/revisions/{rev}:
    parameters: [{name: rev, in: path, required: true, schema: {type: integer, minimum: 1}}]
    get:
      summary: "One revision with its files and the chunks they are made of"
      responses: {"200": {$ref: "#/components/responses/IntentRevision"}, "404": {$ref: "#/components/responses/Problem"}, "422": {$ref: "#/components/responses/Problem"}}
  /intent/blobs:
    post:
      summary: "Upload chunks of files (at most 1 MiB together) before they are named in POST /intent"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [texts], additionalProperties: false, properties: {texts: {type: array, minItems: 1, maxItems: 100, items: {type: string, minLength: 1}}}}}}}
      responses: {"200": {$ref: "#/components/responses/IntentBlobs"}, "400": {$ref: "#/components/responses/Problem"}, "413": {$ref: "#/components/responses/Problem"}, "422": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /intent/blobs/{sha256}:
    parameters: [{name: sha256, in: path, required: true, schema: {type: string, pattern: "^[0-9a-f]{64}$"}}]
    get:
      summary: "The text of one chunk"
      description: "A chunk that may hold a secret, such as a webhook's path or a program's arguments, needs the role admin."
      responses: {"200": {description: text, content: {text/plain: {schema: {type: string}}}}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "422": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /intent/rollback:
    post:
      summary: "Apply an earlier revision again, as a new revision"
      parameters: [{$ref: "#/components/parameters/dryRun"}, {$ref: "#/components/parameters/now"}, {$ref: "#/components/parameters/follow"}, {name: limit, in: query, description: "the most objects, and lines per file, that diff shows; default 500 and 10", schema: {type: integer, minimum: 1, maximum: 100000}}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [to], additionalProperties: false, properties: {to: {type: integer, minimum: 1}, expect_rev: {type: [integer, "null"], minimum: 0}, allow_mass_delete: {type: [boolean, "null"]}, reason: {type: [string, "null"], maxLength: 1024}}}}}}
      responses: {"200": {$ref: "#/components/responses/IntentChange"}, "202": {$ref: "#/components/responses/IntentChange"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "422": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /intent/objects/{kind}/{name}:
    parameters: [{name: kind, in: path, required: true, description: "pools, zones, …; names for dynamic names", schema: {type: string}}, {name: name, in: path, required: true, description: "the object's name; for the kind names: ZONE/NAME", schema: {type: string}}]
    delete:
      summary: "Remove one object from the text of the configuration, and apply the rest"
      parameters:
        - {$ref: "#/components/parameters/dryRun"}
        - {$ref: "#/components/parameters/now"}
        - {$ref: "#/components/parameters/follow"}
        - {name: reason, in: query, schema: {type: string, maxLength: 1024}}
        - {name: expectRev, in: query, schema: {type: integer, minimum: 0}}
        - {name: allowMassDelete, in: query, schema: {type: boolean}}
      responses: {"200": {$ref: "#/components/responses/IntentChange"}, "202": {$ref: "#/components/responses/IntentChange"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "422": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /reload:
    post:
      summary: "Reload the configuration, all or nothing; 422 blocked for a mass delete"
      parameters:
        - {$ref: "#/components/parameters/dryRun"}
        - {name: allowMassDelete, in: query, schema: {type: boolean}}
        - {name: limit, in: query, description: "as in POST /intent", schema: {type: integer, minimum: 1, maximum: 100000}}
      responses: {"200": {$ref: "#/components/responses/Reload"}, "422": {$ref: "#/components/responses/Problem"}}
components:
  securitySchemes:
    certificate: {type: mutualTLS, description: "a client certificate with the URI gtm:user/ROLE/NAME or gtm:node/REGION/NAME"}
    cookie: {type: apiKey, in: cookie, name: __Host-gtm-NODE, description: "the cookie of a session, set by POST /session; NODE is the node's name"}
    key: {type: apiKey, in: header, name: X-Gtm-Page, description: "the key of the same session"}
    token: {type: http, scheme: bearer, bearerFormat: JWT, description: "an ID token from POST /login/token"}
  parameters:
    pool: {name: pool, in: path, required: true, schema: {type: string}}
    endpoint: {name: endpoint, in: path, required: true, schema: {type: string}}
    region: {name: region, in: path, required: true, schema: {type: string}}
    zone: {name: zone, in: path, required: true, schema: {type: string}}
    group: {name: group, in: path, required: true, schema: {type: string}}
    operation: {name: operation, in: path, required: true, description: "the operation's id, or the name of a database cluster for its current or last operation", schema: {type: string}}
    kvPrefix: {name: prefix, in: query, schema: {type: string}}
    kvLimit: {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 64, default: 64}}
    kvPage: {name: page, in: query, description: "the `next` of the previous response", schema: {type: string}}
    kvRead: {name: read, in: query, description: "local: read from this node's region; the data may be stale", schema: {enum: [linearizable, local], default: linearizable}}
    kvMember: {name: member, in: query, description: "read only from this member or copy, locally", schema: {type: string}}
    kvMinRevision: {name: min_revision, in: query, description: accept no data that is older than this revision, schema: {type: integer, minimum: 0}}
    kvId: {name: id, in: query, description: "requests with the same id take effect only once, for at least ten minutes", schema: {type: string, pattern: "^[A-Za-z0-9_.:-]{1,128}$"}}
    kvAcks: {name: acks, in: query, description: "default: all, in mode synchronous", schema: {enum: [all, majority]}}
    kvIfMatch: {name: If-Match, in: header, description: "a key_revision; 0: the key must not exist; *: the key must exist", schema: {type: string}}
    kvIfNoneMatch: {name: If-None-Match, in: header, description: the key must not exist, schema: {const: "*"}}
    now: {name: now, in: query, description: change all nodes at once; a revision that is rolling out is reverted, schema: {type: boolean}}
    follow: {name: follow, in: query, description: return 202 as soon as a rollout has started; the caller then follows GET /intent/rollout, schema: {type: boolean}}
    dryRun: {name: dryRun, in: query, schema: {type: boolean}}
    limit: {name: limit, in: query, description: return a page of at most this many items instead of the whole list, schema: {type: integer, minimum: 1, maximum: 10000}}
    after: {name: after, in: query, description: "the `next` of the previous page", schema: {type: integer, minimum: 0}}
  requestBodies:
    Failover:
      required: true
      content:
        application/json:
          schema:
            type: object
            additionalProperties: false
            properties:
              reason: {type: [string, "null"], maxLength: 319}
              to: {type: [string, "null"], minLength: 1, maxLength: 63, description: "a member, or else a region; null = the best candidate"}
              epoch: {type: [integer, "null"], minimum: 1, description: the epoch of the dry run; the status is 409 conflict if another operation came first}
              plan: {type: [string, "null"], minLength: 1, maxLength: 12, description: a plan_hash; the safety check approval blocks any other plan}
              override_rules: {type: [array, "null"], items: {type: string}, description: "the safety rules to bypass; needs the role breakglass and a reason. A rule with people: 2 returns 409 blocked until a second user sends the same request within 15 minutes"}
              force: {type: [boolean, "null"], description: fail over although the primary's failure is not confirmed}
              accept_loss: {type: [boolean, "null"], description: proceed although acknowledged writes may be lost}
    Failback:
      required: true
      content:
        application/json:
          schema:
            type: object
            additionalProperties: false
            properties:
              reason: {type: [string, "null"], maxLength: 319}
              override_rules: {type: [array, "null"], items: {type: string}}
              epoch: {type: [integer, "null"], minimum: 1}
              plan: {type: [string, "null"], description: the plan of a dry run; the request is refused if the possible loss has changed}
    RegionFailover:
      required: true
      content:
        application/json:
          schema:
            type: object
            additionalProperties: false
            properties:
              reason: {type: [string, "null"], maxLength: 319}
              override_rules: {type: [array, "null"], items: {type: string}}
              to: {type: [string, "null"], description: "the region of the new primaries"}
              force: {type: [boolean, "null"]}
              accept_loss: {type: [boolean, "null"]}
              plan: {type: [string, "null"], description: the plan of a dry run; the request is refused if the possible loss has changed}
    RegionFailback:
      required: true
      content:
        application/json:
          schema:
            type: object
            additionalProperties: false
            properties:
              reason: {type: [string, "null"], maxLength: 319}
              override_rules: {type: [array, "null"], items: {type: string}}
              plan: {type: [string, "null"], description: the plan of a dry run; the request is refused if the possible loss has changed}
    Approve:
      required: true
      content:
        application/json:
          schema:
            type: object
            additionalProperties: false
            properties:
              reason: {type: [string, "null"], maxLength: 319}
              to: {type: [string, "null"], minLength: 1, maxLength: 63, description: "a member, or else a region; null = the best candidate"}
              epoch: {type: [integer, "null"], minimum: 1, description: the epoch of the dry run; the status is 409 conflict if another operation came first}
              plan: {type: [string, "null"], minLength: 1, maxLength: 12, description: a plan_hash; the safety check approval blocks any other plan}
              override_rules: {type: [array, "null"], items: {type: string}, description: "the safety rules to bypass; needs the role breakglass and a reason. A rule with people: 2 returns 409 blocked until a second user sends the same request within 15 minutes"}
              accept_loss: {type: [boolean, "null"], description: proceed although acknowledged writes may be lost}
    Maintenance: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, required: [maintenance], properties: {maintenance: {type: boolean}, member: {type: string, minLength: 1}, epoch: {type: integer, minimum: 1}, reason: {type: string}}}}}}
    Rebuild: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, required: [member], properties: {member: {type: string, minLength: 1}, epoch: {type: integer, minimum: 1}, reason: {type: string}}}}}}
    DismissRows: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, required: [member, folder], properties: {member: {type: string, minLength: 1}, folder: {type: string, minLength: 1, description: "that of the member's lost_rows"}, epoch: {type: integer, minimum: 1}, reason: {type: string}}}}}}
    Undo: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, required: [action], properties: {action: {enum: [hold, release, search, look]}, before: {type: string, minLength: 1, description: "for search, a transaction's ID or an RFC 3339 time; for look, the ID of a transaction that the last search has found"}, step: {type: integer, minimum: 1, description: "of the look before that transaction; a look takes the step of the last search"}, skip: {type: integer, minimum: 1, description: "for search: the last answer again, with `damage` from this entry on"}, reason: {type: string}}}}}}
    UndoRun: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, required: [before], properties: {before: {type: string, minLength: 1, description: "the ID of a transaction that the last search has found"}, epoch: {type: integer, minimum: 1}, reason: {type: [string, "null"]}, override_rules: {type: [array, "null"], items: {type: string}}}}}}}
    Switchover:
      required: true
      content:
        application/json:
          schema:
            type: object
            additionalProperties: false
            properties:
              reason: {type: [string, "null"], maxLength: 319}
              to: {type: [string, "null"], minLength: 1, maxLength: 63, description: "a member, or else a region; null = the best candidate"}
              epoch: {type: [integer, "null"], minimum: 1, description: the epoch of the dry run; the status is 409 conflict if another operation came first}
              plan: {type: [string, "null"], minLength: 1, maxLength: 12, description: a plan_hash; the safety check approval blocks any other plan}
              override_rules: {type: [array, "null"], items: {type: string}, description: "the safety rules to bypass; needs the role breakglass and a reason. A rule with people: 2 returns 409 blocked until a second user sends the same request within 15 minutes"}
    Reason:
      required: true
      content:
        application/json:
          schema:
            type: object
            additionalProperties: false
            properties:
              reason: {type: [string, "null"], maxLength: 319}
    Resolve:
      required: true
      content:
        application/json:
          schema:
            type: object
            additionalProperties: false
            properties:
              reason: {type: [string, "null"], maxLength: 319}
              accept_loss: {type: [boolean, "null"], description: "must be true, except in a dry run"}
              step: {type: [string, "null"], description: the step of the dry run; the status is 409 conflict if the operation is now at another step}
    Admin:
      required: true
      content:
        application/json:
          schema:
            type: object
            required: [state]
            additionalProperties: false
            properties:
              state: {enum: [auto, up, down, drain]}
              reason: {type: [string, "null"], maxLength: 500}
              until: {type: [string, "null"], format: date-time, description: when the override expires}
              over_s: {type: [number, "null"], minimum: 0, maximum: 86400, description: "with drain: the share of users falls to zero in steps over this time; null = at once"}
              override_rules: {type: [array, "null"], items: {type: string}, description: "the names of the safety rules to bypass; needs the role breakglass and a reason, and is audited. A rule with people: 2 returns 409 blocked until a second user sends the same request within 15 minutes"}
    Shift:
      required: true
      content:
        application/json:
          schema:
            type: object
            required: [state]
            additionalProperties: false
            properties:
              state: {enum: [shift, hold, resume, undo]}
              steps: {type: [array, "null"], items: {type: integer, minimum: 1, maximum: 100}, maxItems: 16, description: "with shift: the percentage of users who have left after each step, in rising order; default 10, 50, 100. The first step is taken at once"}
              pause_s: {type: [number, "null"], minimum: 1, maximum: 86400, description: "with shift: the time between two steps; default 30"}
              reason: {type: [string, "null"], maxLength: 500}
              until: {type: [string, "null"], format: date-time, description: when all users return}
              override_rules: {type: [array, "null"], items: {type: string}, description: "the names of the safety rules to bypass; needs the role breakglass and a reason, and is audited. A rule with people: 2 returns 409 blocked until a second user sends the same request within 15 minutes"}
    Clear:
      required: true
      content: {application/json: {schema: {type: object, required: [key], additionalProperties: false, properties: {key: {type: string, description: "endpoint/www/www-us, region/eu-west, …"}, reason: {type: [string, "null"], maxLength: 500}}}}}
    Switch:
      required: true
      content: {application/json: {schema: {type: object, required: [state], additionalProperties: false, properties: {state: {enum: ["on", "off"]}, reason: {type: [string, "null"], maxLength: 500}, until: {type: [string, "null"], format: date-time}, override_rules: {type: [array, "null"], items: {type: string}}}}}}
    Automation:
      required: true
      content: {application/json: {schema: {type: object, required: [state], additionalProperties: false, properties: {state: {enum: [paused, auto]}, reason: {type: [string, "null"], maxLength: 500}, until: {type: [string, "null"], format: date-time}}}}}
  responses:
    Problem: {description: RFC 9457, content: {application/problem+json: {schema: {$ref: "#/components/schemas/ProblemDetails"}}}}
    RouteList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: RouteList}, items: {items: {$ref: "#/components/schemas/Route"}}}}]}}}}
    Status: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Status}, item: {$ref: "#/components/schemas/Status"}}}]}}}}
    ProblemList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: ProblemList}, items: {items: {$ref: "#/components/schemas/Problem"}}}}]}}}}
    Acknowledgement: {description: done, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Acknowledgement}, item: {type: object, required: [name, dry_run], properties: {name: {type: string}, dry_run: {type: boolean}}}}}]}}}}
    Alerts: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Alerts}, item: {$ref: "#/components/schemas/Alerts"}}}]}}}}
    AlertChange: {description: done, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: AlertChange}, item: {$ref: "#/components/schemas/AlertChange"}}}]}}}}
    AlertTest: {description: done, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: AlertTest}, item: {$ref: "#/components/schemas/AlertTest"}}}]}}}}
    EventList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: EventList}, items: {items: {$ref: "#/components/schemas/Event"}}}}]}}, text/event-stream: {schema: {type: string}}}}
    Overview: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Overview}, item: {$ref: "#/components/schemas/Overview"}}}]}}}}
    Version: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Version}, item: {$ref: "#/components/schemas/Version"}}}]}}}}
    Node: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Node}, item: {$ref: "#/components/schemas/Node"}}}]}}}}
    Session: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Session}, item: {$ref: "#/components/schemas/Session"}}}]}}}}
    Link: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Link}, item: {$ref: "#/components/schemas/Link"}}}]}}}}
    LoginProvider: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: LoginProvider}, item: {$ref: "#/components/schemas/LoginProvider"}}}]}}}}
    LoginRedirect: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: LoginRedirect}, item: {$ref: "#/components/schemas/LoginRedirect"}}}]}}}}
    LoginDevice: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: LoginDevice}, item: {$ref: "#/components/schemas/LoginDevice"}}}]}}}}
    LoginTokens: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: LoginTokens}, item: {$ref: "#/components/schemas/LoginTokens"}}}]}}}}
    Logout: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Logout}, item: {$ref: "#/components/schemas/Logout"}}}]}}}}
    Invitation: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Invitation}, item: {$ref: "#/components/schemas/Invitation"}}}]}}}}
    HostList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: HostList}, items: {items: {$ref: "#/components/schemas/Host"}}, cluster: {type: [object, "null"], description: "the members of hosts.json but hosts; null unless the node's host has joined"}}}]}}}}
    Host: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Host}, item: {type: object, required: [name, region, address]}}}]}}}}
    HostRemoval: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: HostRemoval}, item: {type: object, required: [name, finished], properties: {name: {type: string}, finished: {type: boolean, description: "etcd does not list its member, and its known issuers are revoked"}, revoked_issuers: {type: integer}, revoked: {$ref: "#/components/schemas/Time"}, knows_passwords: {type: boolean, description: "the replication passwords have not been replaced yet"}, why: {type: [string, "null"], description: "why etcd has refused the last try"}, etcd_voters: {type: integer, description: "how many stay"}}}}}]}}}}
    HostIssuers: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: HostIssuers}, item: {type: object, required: [valid, revoked], properties: {valid: {type: array, items: {type: string}}, revoked: {type: array, items: {type: string}}}}}}]}}}}
    TrustChange: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: TrustChange}, item: {type: object, required: [changed], properties: {changed: {type: boolean}}}}}]}}}}
    PersonList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: PersonList}, items: {items: {$ref: "#/components/schemas/Person"}}}}]}}}}
    Person: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Person}, item: {$ref: "#/components/schemas/Person"}}}]}}}}
    SessionsEnd: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: SessionsEnd}, item: {$ref: "#/components/schemas/SessionsEnd"}}}]}}}}
    Peer: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Peer}, item: {$ref: "#/components/schemas/PeerSelf"}}}]}}}}
    PeerSigned: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: PeerSigned}, item: {type: object, required: [print], properties: {print: {type: string}, zones: {type: array, items: {type: object, required: [zone, print], properties: {zone: {type: string}, print: {type: string}}}}}}}}]}}}}
    CertificateList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {required: [secret_keys], properties: {kind: {const: CertificateList}, items: {items: {$ref: "#/components/schemas/CertificateExpiry"}}, secret_keys: {type: array, description: of the nodes that report theirs, items: {$ref: "#/components/schemas/SecretKeyId"}}, agents: {type: array, items: {type: object, required: [name], properties: {name: {type: string, description: GROUP/MEMBER or GROUP/POOLER}, rotates: {type: boolean, description: "whether it can follow a replacement of secret_key; missing if it does not report"}}}}}}]}}}}
    DelegationList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {required: [total], properties: {kind: {const: DelegationList}, items: {items: {$ref: "#/components/schemas/Delegation"}}, total: {type: integer, description: the number of zones that have a parent}}}]}}}}
    PeerList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: PeerList}, items: {items: {$ref: "#/components/schemas/Peer"}}}}]}}}}
    PoolList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: PoolList}, items: {items: {$ref: "#/components/schemas/Pool"}}}}]}}}}
    Pool: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Pool}, item: {allOf: [{$ref: "#/components/schemas/Pool"}, {required: [endpoints]}]}}}]}}}}
    EndpointList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: EndpointList}, items: {items: {$ref: "#/components/schemas/Endpoint"}}}}]}}}}
    Endpoint: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Endpoint}, item: {$ref: "#/components/schemas/Endpoint"}}}]}}}}
    AdminChange: {description: done, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: AdminChange}, item: {$ref: "#/components/schemas/AdminChange"}}}]}}}}
    EmergencyList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: EmergencyList}, items: {items: {allOf: [{$ref: "#/components/schemas/Emergency"}, {required: [id, region, order, owner, role, node, reason, overridden_rules, given, until, state, why, audited]}]}}}}]}}}}
    EmergencyExchange: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: EmergencyExchange}, item: {type: object, required: [node, words]}}}]}}}}
    HealthList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: HealthList}, items: {items: {$ref: "#/components/schemas/Health"}}}}]}}}}
    VoteList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {required: [vantages, total, next, history_until], properties: {kind: {const: VoteList}, vantages: {type: array, items: {$ref: "#/components/schemas/Vantage"}}, total: {type: integer, description: the number of items on all pages}, history_until: {$ref: "#/components/schemas/Time"}, items: {items: {$ref: "#/components/schemas/Votes"}}}}]}}}}
    HealthCheck: {description: started, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: HealthCheck}, item: {$ref: "#/components/schemas/HealthCheck"}}}]}}}}
    ZoneList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: ZoneList}, items: {items: {$ref: "#/components/schemas/Zone"}}}}]}}}}
    Zone: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Zone}, item: {allOf: [{$ref: "#/components/schemas/Zone"}, {required: [dynamic_names]}]}}}]}}}}
    ForecastList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: ForecastList}, items: {items: {$ref: "#/components/schemas/DemandForecast"}}}}]}}}}
    SignalList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: SignalList}, items: {items: {$ref: "#/components/schemas/Signal"}}}}]}}}}
    Signal: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Signal}, item: {$ref: "#/components/schemas/SignalPushed"}}}]}}}}
    Heartbeat: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Heartbeat}, item: {$ref: "#/components/schemas/Heartbeat"}}}]}}}}
    ZoneMove: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: ZoneMove}, item: {$ref: "#/components/schemas/ZoneMove"}}}]}}}}
    ZoneRefresh: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: ZoneRefresh}, item: {$ref: "#/components/schemas/ZoneAsked"}}}]}}}}
    ZoneKeysList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: ZoneKeysList}, items: {items: {$ref: "#/components/schemas/ZoneKeys"}}}}]}}}}
    ZoneKeys: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: ZoneKeys}, item: {allOf: [{$ref: "#/components/schemas/ZoneKeys"}, {required: [keys, ds, parent, nodes]}]}}}]}}}}
    ZoneKeysBackup: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: ZoneKeysBackup}, item: {$ref: "#/components/schemas/ZoneKeysBackup"}}}]}}}}
    NodeForgotten: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: NodeForgotten}, item: {$ref: "#/components/schemas/NodeForgotten"}}}]}}}}
    ZoneNotify: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: ZoneNotify}, item: {$ref: "#/components/schemas/ZoneAsked"}}}]}}}}
    LatencyTable: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: LatencyTable}, item: {$ref: "#/components/schemas/LatencyTable"}}}]}}}}
    RecordList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {required: [next], properties: {kind: {const: RecordList}, total: {type: integer, description: "how many records match; only in a sorted list"}, next: {type: [integer, "null"], description: "give it as `after` for the next page; null = this is the last page"}, items: {items: {$ref: "#/components/schemas/Record"}}}}]}}}}
    RecordSetList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: RecordSetList}, items: {items: {$ref: "#/components/schemas/RecordSet"}}}}]}}}}
    RecordChange: {description: done, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: RecordChange}, item: {$ref: "#/components/schemas/RecordChange"}}}]}}}}
    PolicyList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: PolicyList}, items: {items: {$ref: "#/components/schemas/Policy"}}}}]}}}}
    Policy: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Policy}, item: {allOf: [{$ref: "#/components/schemas/Policy"}, {required: [routes]}]}}}]}}}}
    RegionList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: RegionList}, items: {items: {$ref: "#/components/schemas/Region"}}}}]}}}}
    Region: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Region}, item: {$ref: "#/components/schemas/Region"}}}]}}}}
    NodeList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: NodeList}, missing: {type: array, items: {$ref: "#/components/schemas/ClusterNode"}, description: "nodes that are not connected to etcd and were not forgotten; as the items, with the state missing"}, items: {items: {$ref: "#/components/schemas/ClusterNode"}}}}]}}}}
    Leader: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Leader}, item: {type: object, required: [node, region, fence, since, this_node], properties: {resigned: {type: string, description: the previous leader}}}}}]}}}}
    AuditList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: AuditList}, items: {items: {$ref: "#/components/schemas/AuditEntry"}}}}]}}}}
    AuditCheck: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: AuditCheck}, item: {$ref: "#/components/schemas/AuditCheck"}}}]}}}}
    PeerCopy: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: PeerCopy}, item: {$ref: "#/components/schemas/PeerCopy"}}}]}}}}
    StoreRecovery: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: StoreRecovery}, item: {$ref: "#/components/schemas/StoreRecovery"}}}]}}}}
    Snapshot: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Snapshot}, item: {$ref: "#/components/schemas/Snapshot"}}}]}}}}
    Capacity: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Capacity}, item: {$ref: "#/components/schemas/Capacity"}}}]}}}}
    Fates: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Fates}, item: {$ref: "#/components/schemas/Fates"}}}]}}}}
    CapacityPromise: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: CapacityPromise}, item: {$ref: "#/components/schemas/CapacityPromise"}}}]}}}}
    CapacitySimulation: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: CapacitySimulation}, item: {$ref: "#/components/schemas/CapacitySimulation"}}}]}}}}
    FlowList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: FlowList}, items: {items: {$ref: "#/components/schemas/Flow"}}}}]}}}}
    Users: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Users}, item: {allOf: [{$ref: "#/components/schemas/Users"}, {required: [choices]}]}}}]}}}}
    NameList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {required: [total, next], properties: {kind: {const: NameList}, total: {type: integer, description: names that match}, next: {type: [integer, "null"]}, items: {items: {$ref: "#/components/schemas/Name"}}}}]}}}}
    TrafficList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: TrafficList}, items: {items: {$ref: "#/components/schemas/Traffic"}}}}]}}}}
    GroupList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: GroupList}, items: {items: {$ref: "#/components/schemas/Group"}}}}]}}}}
    Group: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Group}, item: {allOf: [{$ref: "#/components/schemas/Group"}, {required: [lineage]}]}}}]}}}}
    RegionPlan: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: RegionPlan}, item: {$ref: "#/components/schemas/RegionPlan"}}}]}}}}
    KvKey: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: KvKey}, item: {$ref: "#/components/schemas/KvKey"}}}]}}}}
    KvKeys: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: KvKeys}, item: {$ref: "#/components/schemas/KvKeys"}}}]}}}}
    KvWrite: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: KvWrite}, item: {$ref: "#/components/schemas/KvWrite"}}}]}}}}
    KvChanges: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: KvChanges}, item: {$ref: "#/components/schemas/KvChanges"}}}]}}}}
    Trend: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Trend}, item: {$ref: "#/components/schemas/Trend"}}}]}}}}
    Search: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Search}, item: {$ref: "#/components/schemas/Search"}}}]}}}}
    GroupLag: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: GroupLag}, item: {$ref: "#/components/schemas/GroupLag"}}}]}}}}
    GroupPreflight: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: GroupPreflight}, item: {$ref: "#/components/schemas/GroupPreflight"}}}]}}}}
    GroupTrial: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: GroupTrial}, item: {$ref: "#/components/schemas/GroupTrial"}}}]}}}}
    GroupPlan: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: GroupPlan}, item: {$ref: "#/components/schemas/GroupPlan"}}}]}}}}
    Log: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Log}, item: {type: object, required: [lost, lines], properties: {lost: {type: integer, description: older lines that are no longer kept}, lines: {type: array, items: {type: object, required: [msg], additionalProperties: true}}}}}}]}}}}
    OperationList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: OperationList}, items: {items: {oneOf: [{$ref: "#/components/schemas/Operation"}, {$ref: "#/components/schemas/UnreadableOperation"}]}}}}]}}}}
    Operation: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Operation}, item: {allOf: [{$ref: "#/components/schemas/Operation"}, {required: [steps_dropped, steps, waits_for, ways_out]}]}}}]}}}}
    OperationCertificate: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: OperationCertificate}, item: {$ref: "#/components/schemas/OperationCertificate"}}}]}}}}
    OperationChange: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: OperationChange}, item: {$ref: "#/components/schemas/OperationChange"}}}]}}}}
    PlanList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: PlanList}, items: {items: {$ref: "#/components/schemas/Plan"}}}}]}}}}
    Plan: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Plan}, item: {$ref: "#/components/schemas/Plan"}}}]}}}}
    PlanEvaluationList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: PlanEvaluationList}, items: {items: {$ref: "#/components/schemas/PlanEvaluation"}}}}]}}}}
    PlanEvaluation: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: PlanEvaluation}, item: {$ref: "#/components/schemas/PlanEvaluation"}}}]}}}}
    PlanRunChange: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: PlanRunChange}, item: {$ref: "#/components/schemas/PlanRunChange"}}}]}}}}
    MemberChange: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: MemberChange}, item: {$ref: "#/components/schemas/MemberChange"}}}]}}}}
    Undo: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Undo}, item: {$ref: "#/components/schemas/Undo"}}}]}}}}
    DrillList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: DrillList}, items: {items: {$ref: "#/components/schemas/Drill"}}}}]}}}}
    DrillRunList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: DrillRunList}, items: {items: {$ref: "#/components/schemas/DrillRun"}}}}]}}}}
    DrillSlotList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: DrillSlotList}, items: {items: {$ref: "#/components/schemas/DrillSlot"}}}}]}}}}
    Drill: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Drill}, item: {$ref: "#/components/schemas/Drill"}}}]}}}}
    DrillStart: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: DrillStart}, item: {$ref: "#/components/schemas/DrillStart"}}}]}}}}
    DrillReport: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: DrillReport}, item: {$ref: "#/components/schemas/DrillReport"}}}]}}}}
    DrillNote: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: DrillNote}, item: {$ref: "#/components/schemas/DrillNote"}}}]}}}}
    FleetList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: FleetList}, items: {items: {$ref: "#/components/schemas/Fleet"}}}}]}}}}
    Fleet: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Fleet}, item: {$ref: "#/components/schemas/Fleet"}}}]}}}}
    FleetCostList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: FleetCostList}, items: {items: {$ref: "#/components/schemas/FleetCost"}}}}]}}}}
    FleetCost: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: FleetCost}, item: {$ref: "#/components/schemas/FleetCost"}}}]}}}}
    FleetSchedule: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: FleetSchedule}, items: {items: {$ref: "#/components/schemas/FleetMoment"}}}}]}}}}
    FleetChange: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: FleetChange}, item: {$ref: "#/components/schemas/FleetChange"}}}]}}}}
    OverrideList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: OverrideList}, items: {items: {$ref: "#/components/schemas/Override"}}}}]}}}}
    RuleList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: RuleList}, items: {items: {$ref: "#/components/schemas/Rule"}}}}]}}}}
    Automation: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Automation}, item: {$ref: "#/components/schemas/Automation"}}}]}}}}
    Geo: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Geo}, item: {$ref: "#/components/schemas/Geo"}}}]}}}}
    GeoLookup: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: GeoLookup}, item: {$ref: "#/components/schemas/GeoLookup"}}}]}}}}
    Explain: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Explain}, item: {$ref: "#/components/schemas/Explain"}}}]}}}}
    Config: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Config}, item: {$ref: "#/components/schemas/Config"}}}]}}}}
    ConfigSchema: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: ConfigSchema}, item: {type: object}}}]}}}}
    Validation: {description: checked, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Validation}, item: {$ref: "#/components/schemas/Validation"}}}]}}}}
    IntentRevision: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: IntentRevision}, item: {$ref: "#/components/schemas/IntentRevision"}}}]}}}}
    IntentDiff: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: IntentDiff}, item: {$ref: "#/components/schemas/IntentDiff"}}}]}}}}
    Rollout: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Rollout}, item: {oneOf: [{$ref: "#/components/schemas/Rollout"}, {$ref: "#/components/schemas/NoRollout"}]}}}]}}}}
    IntentChange: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: IntentChange}, item: {$ref: "#/components/schemas/IntentChange"}}}]}}}}
    IntentBlobs: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: IntentBlobs}, item: {$ref: "#/components/schemas/IntentBlobs"}}}]}}}}
    IntentHistory: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: IntentHistory}, items: {items: {$ref: "#/components/schemas/IntentSummary"}}}}]}}}}
    Reload: {description: done, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Reload}, item: {$ref: "#/components/schemas/Reload"}}}]}}}}
  schemas:
    ListEnvelope:
      type: object
      required: [apiVersion, kind, revision, items]
      properties: {apiVersion: {const: gtm/v1}, kind: {type: string}, revision: {type: integer}, items: {type: array}, next: {type: [integer, "null"], description: "with ?limit: give it as `after` for the next page; null = this is the last page"}}
    ItemEnvelope:
      type: object
      required: [apiVersion, kind, revision, item]
      properties: {apiVersion: {const: gtm/v1}, kind: {type: string}, revision: {type: integer}, item: {type: object}}
    Session:
      type: object
      required: [name, role, by, ends, actions]
      properties:
        name: {type: string}
        role: {enum: [viewer, operator, admin, breakglass]}
        by: {enum: [certificate, link, gtmctl, login, token], description: "gtmctl: the unix socket, or through gtmctl ui; login: a session from POST /login/session; token: a bearer token"}
        ends: {type: [string, "null"], format: date-time, description: "when the session, the certificate or the token expires; null = never"}
        actions: {type: boolean, description: ui.actions of this node}
        key: {type: string, description: "only from POST: the value of X-Gtm-Page from now on"}
    Link:
      type: object
      required: [url, address, address_certified, name, role, ends]
      properties:
        url: {type: [string, "null"], description: "https://ADDRESS/#link=TOKEN; null in a dry run"}
        address: {type: string}
        address_certified: {type: boolean, description: whether the node's certificate names that host; otherwise a browser warns}
        name: {type: string}
        role: {enum: [viewer, operator, admin], description: "the role of the link's creator, but at most admin"}
        ends: {type: [string, "null"], format: date-time, description: when the link expires; null in a dry run}
    LoginProvider:
      type: object
      required: [issuer, failure]
      properties:
        issuer: {type: [string, "null"], description: "oidc.issuer; null = this node offers no login"}
        failure: {type: [string, "null"], description: "why the provider's metadata or keys could not be fetched at the last attempt"}
    LoginRedirect:
      type: object
      required: [url, state, ticket]
      properties:
        url: {type: string, description: "of the provider, where the browser goes"}
        state: {type: string, description: "the provider sends it back"}
        ticket: {type: string, description: "a secret that the client keeps until POST /login/session or /login/token"}
    LoginDevice:
      type: object
      required: [url, user_code, device_code, ticket, interval_seconds, valid_seconds]
      properties:
        url: {type: string, description: "of the provider, where the person confirms user_code"}
        user_code: {type: string}
        device_code: {type: string}
        ticket: {type: string}
        interval_seconds: {type: integer, description: "between two polls"}
        valid_seconds: {type: integer}
    LoginTokens:
      type: object
      required: [state]
      properties:
        state: {enum: [done, pending, slow_down], description: "the other members come only with done; after slow_down, poll 5 s less often"}
        name: {type: string}
        role: {enum: [viewer, operator, admin]}
        valid_seconds: {type: integer, description: "of the ID token"}
        id_token: {type: string}
        refresh_token: {type: [string, "null"], description: "null after a refresh = keep the old one"}
        scope: {type: [string, "null"]}
    Invitation:
      type: object
      required: [host, expires]
      properties: {host: {type: string}, expires: {type: string, format: date-time}, preview: {type: string}, content: {type: string}}
    Host:
      type: object
      required: [name, region, address, role, state, joined, node, drained, etcd, databases]
      properties:
        name: {type: string}
        region: {type: string}
        address: {type: [string, "null"], description: at which the other hosts reach it}
        local_address: {type: [string, "null"], description: "its own, behind 1:1 NAT"}
        public_address: {type: [string, "null"], description: at which resolvers reach it}
        former_address: {type: [string, "null"]}
        former_public_address: {type: [string, "null"]}
        replaces: {type: [string, "null"], description: the host whose successor it is}
        role: {enum: [node, witness, agent]}
        state: {enum: [up, down, invited, removed, unknown], description: "by its node, or else by the agents of its databases"}
        joined: {type: boolean, description: "false = a node whose host is not listed; name is then the node's"}
        node: {type: [string, "null"]}
        version: {type: [string, "null"]}
        drained: {type: boolean}
        etcd_entry: {enum: [none, first, later], description: as in hosts.json}
        etcd: {type: [object, "null"], properties: {healthy: {type: [boolean, "null"]}, leader: {type: boolean}, learner: {type: boolean}}}
        databases: {type: array, items: {type: object, properties: {group: {type: string}, member: {type: string}, driver: {type: string}, primary: {type: boolean}, log_voter: {type: boolean}, reports: {type: boolean, description: its agent does}, streams: {type: boolean, description: as the primary reports}, fixed_endpoints: {type: boolean, description: "its agent does not learn etcd's members"}, runs: {type: boolean, description: as a primary or standby with sound data}}}}
    Person:
      type: object
      required: [name, role, state, added, added_by, revoked, revoked_by, expires, certificates]
      properties:
        name: {type: string}
        role: {type: [string, "null"], description: "the highest of the valid certificates, or of those that a new CA has ended"}
        state: {enum: [active, invited, expired, revoked], description: "expired = no valid certificate is listed"}
        added: {type: [string, "null"], format: date-time}
        added_by: {type: [string, "null"]}
        revoked: {type: [string, "null"], format: date-time}
        revoked_by: {type: [string, "null"]}
        expires: {type: [string, "null"], format: date-time}
        certificates: {type: array, items: {type: object, properties: {fingerprint: {type: string, description: SHA-256}, role: {type: string}, source: {enum: [cluster, ca]}, expires: {type: string, format: date-time}}}}
        known: {type: boolean, description: "of a revocation: the name was listed before"}
        ca: {type: string, description: "with a new certificate: the CA's, in PEM format"}
    Logout:
      type: object
      required: [revoked]
      properties:
        revoked: {type: boolean, description: "false = the provider has no endpoint for revocation"}
    SessionsEnd:
      type: object
      required: [ended, dry_run]
      properties:
        ended: {type: integer, description: the number of links and sessions that were ended}
        dry_run: {type: boolean}
    ProblemDetails:
      type: object
      required: [type, title, status, detail, code]
      properties:
        type: {type: string}
        title: {type: string}
        status: {type: integer}
        detail: {type: string}
        code: {type: string, description: "stable word: notfound, badrequest, method, mediatype, toolarge, conflict, blocked, denied, readonly, session, token, keys, provider, invalid, takenback, standalone, starting, busy, unavailable, internal; of keys and values also indeterminate, idused, nospace, compacted, deadletter"}
        errors: {type: array, items: {$ref: "#/components/schemas/Diagnostic"}}
        hint: {type: string, description: what to do}
        refusal: {enum: [no_rule, late, unavailable, malformed, no_zone, outside, no_name, has_name, no_set, has_set, steered, of_file, other_owner, clash, reserved, closed, too_much], description: why a change of record sets was refused}
        step: {type: integer, description: "with refusal: the index of the refused step in `changes`, from 0"}
        plan: {type: object, description: "for a blocked move: its current plan"}
        blockedBy: {type: array, items: {type: string}, description: "with code blocked: the safety rules or safety checks (gates) that refuse"}
        gates: {type: array, items: {$ref: "#/components/schemas/Gate"}}
        rules: {type: array, items: {$ref: "#/components/schemas/Verdict"}}
    Diagnostic:
      type: object
      required: [severity, file, line, column, message]
      properties: {severity: {enum: [error, warning, note]}, file: {type: string}, line: {type: integer}, column: {type: integer}, width: {type: integer}, message: {type: string}}
    AuditEntry:
      type: object
      required: [seq, at]
      description: "An entry as it is stored, plus `at`; an unreadable entry has only seq, at and damaged"
      properties:
        v: {type: integer}
        seq: {type: integer}
        time: {type: integer, description: "Unix time, ms"}
        at: {$ref: "#/components/schemas/Time"}
        who: {type: [string, "null"]}
        role: {type: [string, "null"], description: the role in the certificate; local = over the socket}
        node: {type: [string, "null"], description: the node that received the request}
        verb: {type: [string, "null"]}
        subject: {type: [string, "null"]}
        why: {type: [string, "null"]}
        before: {type: [string, "null"], description: "a text, usually JSON; truncated at 4,096 bytes"}
        after: {type: [string, "null"]}
        before_sha256: {type: string, description: "the hash of the whole text, if it was truncated"}
        after_sha256: {type: string}
        prev: {type: string, description: the hash of the previous entry}
        hash: {type: string}
        damaged: {const: true}
    AuditCheck:
      type: object
      required: [sound, first, last, hash, error, wrong, checked]
      properties:
        sound: {type: boolean}
        first: {type: integer, description: 0 = there are no entries}
        last: {type: integer, description: the last entry that was found intact}
        hash: {type: [string, "null"], description: "the hash of the newest entry; if you store it elsewhere, it proves that nobody has rebuilt the chain"}
        error: {type: [string, "null"]}
        wrong: {type: [integer, "null"], description: "the first entry that is wrong or missing; null = none is, or the head is wrong"}
        checked: {$ref: "#/components/schemas/Time", description: when all entries were last read}
    PeerCopy:
      type: object
      required: [node, cluster, id, before, epoch, revision, intent, view, audit, audit_hash, follows, refuses, was_ahead, at_work, nodes]
      properties:
        node: {type: string}
        cluster: {type: string, description: "etcd's cluster id"}
        id: {type: string, description: "the id of gtm's data in etcd in this epoch; empty: there is no copy"}
        before: {type: array, description: "the earlier ids that the node has followed, at most 16", items: {type: object, required: [id, revision], properties: {id: {type: string}, revision: {type: integer}}}}
        epoch: {type: integer}
        revision: {type: integer}
        intent: {type: integer}
        view: {type: integer}
        audit: {type: integer}
        audit_hash: {type: string}
        follows: {type: boolean}
        refuses: {type: boolean}
        was_ahead: {type: boolean, description: the node has refused an older state of its own etcd}
        at_work: {type: boolean, description: the node is recovering etcd}
        changed_ms_ago: {type: integer}
        heard_ms_ago: {type: integer}
        nodes: {type: object, description: the names of the nodes that it knows, additionalProperties: {type: object, properties: {region: {type: string}, api: {type: string}}}}
    StoreRecovery:
      type: object
      required: [outcome, possible, done, text, newest, why, epoch, plan, copies, has, missing, afterwards, commands]
      properties:
        outcome: {enum: [write, raise, no_etcd, not_lost, heard_elsewhere, busy, foreign_etcd, disputed, diverged, no_copy, denied], description: "raise: etcd lacks nothing, and only its epoch rises"}
        possible: {type: boolean}
        done: {type: boolean}
        text: {type: string}
        newest: {type: [string, "null"]}
        why: {type: [string, "null"]}
        epoch: {type: integer, description: the new epoch}
        plan: {type: string}
        copies:
          type: array
          description: this node's copy is first; the last one is what etcd has
          items:
            type: object
            required: [node, standing, why]
            properties: {node: {type: string}, standing: {enum: [not reached, gtmd too old, damaged, heard, empty, another cluster, older, diverged, newest]}, why: {type: [string, "null"]}, cluster: {type: string}, id: {type: [string, "null"]}, epoch: {type: integer}, revision: {type: integer}, intent: {type: integer}, audit: {type: integer}, changed: {$ref: "#/components/schemas/Time"}, heard: {$ref: "#/components/schemas/Time"}}
        has: {type: array, items: {type: object, required: [what, count], properties: {what: {type: string}, count: {type: integer}}}}
        missing: {type: array, items: {type: string}}
        afterwards: {type: array, description: what happens to database clusters and unfinished operations, items: {type: string}}
        commands: {type: array, description: "for no_etcd: how to start an empty etcd", items: {type: object, required: [member, command], properties: {member: {type: string}, command: {type: string}}}}
    Snapshot:
      type: object
      properties:
        store_revision: {type: integer}
        more: {type: integer, description: the number of losses that are not listed}
        lost:
          type: array
          description: "the changes since the backup that this node knows of, and that etcd lacks"
          items:
            type: object
            required: [subject, was, now, owner, reason, since]
            properties: {subject: {type: string, description: "an override's key, intent/REVISION, records/ZONE, fleet/FLEET, person/NAME, host/HOST, or audit"}, was: {type: string}, now: {type: string}, can_keep: {type: boolean, description: "in a dry run: keep would write it back"}, kept: {type: boolean}, owner: {type: [string, "null"]}, reason: {type: [string, "null"]}, since: {$ref: "#/components/schemas/Time"}}
    Time: {type: [string, "null"], format: date-time}
    HealthWord: {enum: [unknown, up, degraded, down]}
    AdminWord: {enum: [auto, up, down, drain]}
    Family: {enum: [ipv4, ipv6]}
    Route:
      type: object
      required: [method, path, role, summary, query]
      properties: {method: {enum: [GET, PUT, POST, DELETE]}, path: {type: string}, role: {enum: [viewer, operator, admin, breakglass]}, summary: {type: string}, query: {type: array, items: {type: string}}}
    Status:
      type: object
      required: [node, region, version, state, started_at, uptime_seconds, revision, intent, endpoints, pools, regions, zones, secondaries, problems, dns, geo, memory]
      properties:
        node: {type: string}
        region: {type: string}
        version: {type: string}
        state: {enum: [starting, serving, stopping]}
        not_ready: {type: [string, "null"], description: why /readyz returns 503; null while it returns 200}
        started_at: {$ref: "#/components/schemas/Time"}
        uptime_seconds: {type: number}
        cluster: {$ref: "#/components/schemas/ClusterStatus"}
        revision: {type: integer, description: rises with every change of the answers}
        intent: {type: object, required: [path, sha256, loaded_at], properties: {path: {type: string}, sha256: {type: string}, loaded_at: {$ref: "#/components/schemas/Time"}}}
        kept:
          type: object
          description: the versions that this node could revert to after a crash
          required: [intents, stepped_back, on_probation]
          properties:
            stepped_back: {type: integer, description: "how many of the configuration, zones, tables and GeoIP data are reverted to an earlier version"}
            on_probation: {type: integer, description: how many are active but not yet confirmed as good}
            intents:
              type: array
              items:
                type: object
                required: [rev, print, state, in_force, since, death]
                properties:
                  rev: {type: integer, description: 0 on a standalone node}
                  print: {type: string, description: "distinguishes versions; on a standalone node, the first 16 digits of the file's SHA-256"}
                  state: {enum: [good, probation, kept, suspect], description: "good: has served for ten minutes (last known good); probation: active, but not yet confirmed; kept: replaced before it was confirmed; suspect: quarantined, because gtmd died after loading it"}
                  in_force: {type: boolean}
                  since: {$ref: "#/components/schemas/Time"}
                  death: {type: [string, "null"], description: "for a quarantined version: when and how gtmd died"}
        endpoints: {$ref: "#/components/schemas/EndpointCounts"}
        pools: {$ref: "#/components/schemas/HealthCounts"}
        regions: {$ref: "#/components/schemas/HealthCounts"}
        groups: {allOf: [{$ref: "#/components/schemas/HealthCounts"}, {required: [operations], properties: {operations: {type: integer, description: operations that are running or blocked (PARKED)}, approvals: {type: integer}, maintenance: {type: integer}}}]}
        zones: {type: integer}
        secondaries: {type: object, required: [total, not_fresh], properties: {total: {type: integer}, not_fresh: {type: integer, description: "zones that have no copy yet, have expired, or for which no primary answered last time"}}}
        problems: {type: object, description: "the problems of /problems, including those of other nodes", required: [critical, warning, note, total], properties: {critical: {type: integer}, warning: {type: integer}, note: {type: integer}, total: {type: integer}}}
        dns:
          type: object
          required: [queries_total, queries_per_second, dropped_total, truncated_total, servfail_total, tcp_clients, rate_limited_per_second, listen, tls_listen]
          properties: {queries_total: {type: integer}, queries_per_second: {type: number, description: mean of the last ten seconds}, dropped_total: {type: integer}, truncated_total: {type: integer}, servfail_total: {type: integer}, tcp_clients: {type: integer}, rate_limited_per_second: {type: number}, listen: {type: array, items: {type: string}}, tls_listen: {type: array, items: {type: string}}}
        geo: {type: object, required: [loaded, databases, built_at, age_seconds, error], properties: {loaded: {type: boolean}, databases: {type: integer}, built_at: {$ref: "#/components/schemas/Time"}, age_seconds: {type: [number, "null"]}, error: {type: [string, "null"]}}}
        memory: {type: object, required: [rss_bytes], properties: {rss_bytes: {type: integer}}}
    Trend:
      type: object
      required: [step_seconds, until, series, left_out, dropped]
      properties:
        step_seconds: {type: integer}
        until: {type: string, format: date-time, description: "the end of the last step, which is under way"}
        series:
          type: array
          description: those with the highest peaks first
          items:
            type: object
            required: [name, values]
            properties:
              name: {type: string}
              values: {type: array, minItems: 288, maxItems: 288, description: "the highest sample of each step, oldest first; null = not known", items: {type: [number, "null"], minimum: 0}}
        left_out: {type: integer, description: series beyond the limit}
        dropped: {type: boolean, description: "true: in the last day some series of this trend were not recorded, because a node keeps at most 256; this does not depend on the prefix"}
    Search:
      type: object
      required: [found, more, all_records]
      properties:
        found:
          type: array
          items:
            type: object
            required: [kind, name, in, detail]
            properties:
              kind: {enum: [region, pool, endpoint, group, member, fleet, zone, name, record]}
              name: {type: string}
              in: {type: [string, "null"], description: "the pool, group or zone that it belongs to"}
              detail: {type: [string, "null"], description: "an endpoint's address or host, a dynamic name's policy, or a record's data"}
              type: {type: string, description: of a record or a dynamic name}
        more: {type: object, description: "by kind: how many matches are not listed", additionalProperties: {type: integer}}
        all_records: {type: boolean, description: "false: a zone is not loaded, or only the first 250,000 records were searched"}
    GroupLag:
      type: object
      required: [step_seconds, until, members]
      properties:
        step_seconds: {type: integer}
        until: {type: string, format: date-time, description: "the end of the last step, which is still in progress"}
        members:
          type: array
          items:
            type: object
            required: [name, lag_seconds]
            properties:
              name: {type: string}
              lag_seconds: {type: array, minItems: 120, maxItems: 120, description: "the worst lag in each step, oldest first; null = not known, or the member was the primary", items: {type: [number, "null"], minimum: 0}}
    GroupPreflight:
      type: object
      required: [group, ready, verdict, proofs, findings]
      properties:
        group: {type: string}
        ready: {type: boolean, description: nothing blocks an automatic failover}
        verdict: {enum: [ok, note, warning, blocks], description: the worst result of all checks}
        proofs: {type: array, items: {$ref: "#/components/schemas/GroupCheck"}}
        findings: {type: array, items: {$ref: "#/components/schemas/GroupCheck"}}
    GroupTrial:
      type: object
      required: [group, trial]
      properties:
        group: {type: string}
        trial: {type: [integer, "null"], description: "the revision of the inspection; null: there is none. The following fields come only with a GET of an inspection"}
        primary: {type: [string, "null"], description: "null: the adoption is refused"}
        silent: {$ref: "#/components/schemas/MemberTexts", description: "agents that have not answered yet"}
        refusals: {$ref: "#/components/schemas/MemberTexts"}
        changes: {$ref: "#/components/schemas/MemberTexts"}
        after_restart: {$ref: "#/components/schemas/MemberTexts"}
        proofs: {type: array, items: {$ref: "#/components/schemas/GroupCheck"}}
        findings: {type: array, items: {$ref: "#/components/schemas/GroupCheck"}}
    MemberTexts:
      type: array
      items: {type: object, required: [member, text], properties: {member: {type: [string, "null"], description: "null: the whole database cluster"}, text: {type: string}}}
    GroupCheck:
      type: object
      required: [name, member, verdict, found, cost, mend, takes]
      properties:
        name: {type: string}
        member: {type: [string, "null"], description: "null: the check is a proof"}
        verdict: {enum: [ok, note, warning, blocks]}
        found: {type: string}
        cost: {type: [string, "null"]}
        mend: {type: [string, "null"]}
        takes: {enum: [reload, restart, null]}
    Group:
      type: object
      required: [name, state, health, why, epoch, timeline, since, writer, named, automatic, acks, voters, seal, settled, failover_needs, lossless, operation, awaits_approval, members]
      properties:
        name: {type: string}
        state: {enum: [ACTIVE, HANDING, SEALING, PROMOTING, WAITING, UNREADABLE], description: "WAITING: not in etcd, or not initialised"}
        health: {enum: [up, degraded, down, unknown], description: "down: no write is acknowledged"}
        why: {type: [string, "null"], description: why the database cluster is not up}
        epoch: {type: [integer, "null"]}
        timeline: {type: [integer, "null"]}
        since: {$ref: "#/components/schemas/Time"}
        writer: {type: [string, "null"], description: the primary; null unless ACTIVE}
        named: {type: [string, "null"], description: the member that the primary's DNS name answers with}
        writer_name: {type: [string, "null"], description: "the first DNS name with role: writer"}
        hosts:
          type: array
          description: the members that can become the primary, and the poolers with an agent of their own
          items:
            type: object
            required: [name, congestion_control]
            properties:
              name: {type: string}
              address: {type: string, description: where clients reach a member}
              replication_host: {type: string, description: where the other members reach it}
              port: {type: integer}
              congestion_control: {type: [string, "null"], description: null if its agent does not report it}
              untuned: {type: [string, "null"], description: "PostgreSQL: those of wal_compression and autovacuum that have their defaults, with a comma between them"}
        automatic: {type: boolean}
        approval_reason: {type: [string, "null"], description: why a failover needs an approval although `automatic` is true}
        acks: {type: [integer, "null"], description: how many of the synchronous standbys (voters) a write waits for}
        voters: {type: array, items: {type: string}}
        seal: {$ref: "#/components/schemas/Quorum", description: the fencing quorum that a failover relies on}
        settled: {type: boolean, description: "the primary is configured with acks and voters, and the fencing quorum (seal) is the same"}
        failover_needs: {type: string}
        lossless: {type: boolean, description: "a failover that has what it needs loses nothing"}
        operation: {type: [string, "null"]}
        members: {type: array, items: {$ref: "#/components/schemas/Member"}}
        poolers:
          type: array
          items:
            type: object
            required: [name, member, paused, reported, trouble]
            properties:
              name: {type: string}
              member: {type: [string, "null"], description: the member to which the pooler sent its clients at its last report}
              paused: {type: boolean}
              reported: {$ref: "#/components/schemas/Time"}
              trouble: {type: [string, "null"], description: why the pooler's clients may not follow a move}
              advice: {type: [string, "null"], description: settings that would hurt the pooler's clients}
              pooling: {type: [string, "null"], description: "session or transaction, for a proxy of gtmctl db proxy"}
              listen: {type: [string, "null"], description: that proxy's address for writers}
        lineage: {type: array, items: {$ref: "#/components/schemas/Epoch"}, description: "the primaries of the last 20 epochs, oldest first"}
        driver: {type: [string, "null"], description: "postgresql, mysql, mariadb, redis, exec or patroni. For all but the first, `timeline` is a generation; for Redis and exec, a position is a number. For mysql and mariadb it is a count of transactions, and lags and losses are not known in bytes"}
        mode: {enum: [synchronous, asynchronous, null]}
        failover_mode: {enum: [auto, approve, manual, null]}
        failover_prefer: {enum: [furthest, same_region, null], description: the effective setting}
        failover_other_regions: {enum: [allow, approve, null]}
        sync_standbys: {enum: [other_regions, same_region, null], description: null unless the mode is synchronous}
        strict: {type: [boolean, "null"]}
        on_store_loss: {enum: [keep, promise, fence, null], description: the effective setting}
        awaits_approval: {type: boolean}
        targets: {type: object, properties: {rpo_seconds: {type: [number, "null"]}, rto_seconds: {type: [number, "null"]}}}
        exposure_seconds: {type: [number, "null"], description: "age of the oldest acknowledged write that only the primary holds; with sync_standbys same_region, that only its region holds"}
        outage_so_far_seconds: {type: [number, "null"], description: the time since the last sign of life of a lost primary}
        last: {type: object, properties: {outage_seconds: {type: [number, "null"], description: the outage of the last failover}}}
        loss: {$ref: "#/components/schemas/LostWrites"}
        kv: {$ref: "#/components/schemas/KvGroup"}
    KvGroup:
      type: object
      description: "Only with driver kv. The database cluster's `members` are then empty, its writer is etcd's leader, and its epoch is etcd's term"
      required: [runs, acks, leader, leader_region, term, revision, quota_bytes, members]
      properties:
        runs: {type: boolean, description: whether it runs on this node}
        acks: {enum: [all, majority]}
        leader: {type: [string, "null"]}
        leader_region: {type: [string, "null"]}
        term: {type: [integer, "null"]}
        revision: {type: [integer, "null"]}
        quota_bytes: {type: integer}
        members:
          type: array
          items:
            type: object
            required: [name, region, role, trouble, round_trip_seconds, bytes, revision]
            properties:
              name: {type: string}
              region: {type: string}
              role: {enum: [leader, follower, copy, unknown]}
              trouble: {type: [string, "null"]}
              round_trip_seconds: {type: [number, "null"]}
              bytes: {type: [integer, "null"]}
              revision: {type: [integer, "null"], description: "for a copy: the cluster's revision that it has reached, in the class that is furthest behind"}
              lag_seconds: {type: [number, "null"], description: "only for copies, as are the following fields"}
              dead_letters: {type: [integer, "null"]}
              fed_by: {type: [string, "null"], description: the node that last wrote the copy's cursor}
              classes: {type: array, items: {type: object, properties: {prefix: {type: string}, revision: {type: [integer, "null"]}, lag_seconds: {type: [number, "null"]}}}}
    KvPair:
      type: object
      required: [key]
      properties:
        key: {type: [string, "null"], description: "null: the key is not text, see key_base64"}
        key_base64: {type: string}
        value: {type: [string, "null"], description: "null: the value is not text, see value_base64"}
        value_base64: {type: string}
        key_revision: {type: [integer, "null"], description: "the revision of the key's last change, for If-Match; null from a copy"}
    KvRead:
      type: object
      required: [revision, read, member, age_seconds]
      properties:
        revision: {type: integer, description: the cluster's revision; the response shows the data as of that revision}
        read: {enum: [linearizable, local, copy]}
        member: {type: string}
        age_seconds: {type: [number, "null"], description: "for a copy: this long ago, the cluster had nothing newer"}
    KvKey: {allOf: [{$ref: "#/components/schemas/KvRead"}, {$ref: "#/components/schemas/KvPair"}]}
    KvKeys:
      allOf:
        - {$ref: "#/components/schemas/KvRead"}
        - required: [keys, next]
          properties:
            keys: {type: array, description: "dead letters have bytes, since and why instead of a value", items: {$ref: "#/components/schemas/KvPair"}}
            next: {type: [string, "null"], description: "give it as `page`; null: this is the last page"}
            dead_letters: {type: boolean, description: "the copy has refused keys in this range, so they are missing or stale"}
    KvWrite:
      type: object
      required: [key, revision, text]
      properties:
        key: {type: string}
        revision: {type: integer}
        text: {type: string, description: "such as: committed, not yet in ap-south"}
        id: {type: string}
        repeated: {type: boolean, description: an earlier request with this id made the write}
        deleted: {type: [boolean, "null"], description: "for a delete: the key existed; null: no longer known"}
        acks: {enum: [all, majority]}
        not_yet_in: {type: [array, "null"], items: {type: string}, description: "regions in which the write was not seen; null: not checked"}
        key_revision: {type: integer, description: "for a dry run: the key's current revision; 0: the key does not exist"}
    KvChanges:
      type: object
      required: [revision, changes]
      properties:
        revision: {type: integer, description: "all changes up to this revision have been returned; use it as the next `after`"}
        changes: {type: array, description: "whole transactions, in order", items: {allOf: [{$ref: "#/components/schemas/KvPair"}, {required: [type, revision], properties: {type: {enum: [put, delete]}, revision: {type: integer}}}]}}
    Quorum:
      type: object
      required: [acks, voters]
      properties:
        acks: {type: [integer, "null"]}
        voters: {type: array, items: {type: string}}
    Member:
      type: object
      required: [name, region, node, agent, reported, role, last_role, last_position, voter, async, leaving, sound, sealed, timeline, position, upstream, stream, connected, lag_seconds, lag_bytes, flush_lag_seconds, flush_lag_bytes, doing, percent, trouble, advice, tail]
      properties:
        name: {type: string}
        region: {type: string}
        node: {type: [string, "null"], description: the node of the member's agent}
        agent: {enum: [heard, silent, never, unknown], description: "unknown: this node cannot reach etcd"}
        reported: {$ref: "#/components/schemas/Time"}
        role: {enum: [primary, standby, stopped, starting, empty, unknown], description: unknown unless the member's agent reports}
        last_role: {type: [string, "null"], description: "the role in the member's last report, however old"}
        last_position: {type: [string, "null"], description: the position in that report}
        voter: {type: boolean}
        async: {type: boolean}
        holds: {enum: [database, log], description: "log: a log voter, which has no database. Its role is standby or empty"}
        log_bytes: {type: [integer, "null"], description: the WAL that a log voter keeps}
        max_log_bytes: {type: [integer, "null"], description: the WAL at which a log voter stops confirming commits}
        leaving: {type: boolean}
        sound: {type: [boolean, "null"], description: the member's data belongs to the database cluster}
        sealed: {type: [boolean, "null"]}
        timeline: {type: [integer, "null"]}
        position: {type: [string, "null"], description: such as 0/3000148}
        upstream: {type: [string, "null"]}
        stream: {enum: [streaming, stalled, sealed, none, unknown, null], description: null for a primary}
        connected: {type: [boolean, "null"], description: "according to the primary; when false, the lags are lower bounds"}
        lag_seconds: {type: [number, "null"], description: "age of the oldest write that it has not replayed; null = unknown"}
        lag_bytes: {type: [number, "null"]}
        flush_lag_seconds: {type: [number, "null"], description: "the same, for writes that are not on the member's disk"}
        flush_lag_bytes: {type: [number, "null"]}
        doing: {type: [string, "null"], description: "rewind, rebuild, …"}
        percent: {type: [integer, "null"]}
        trouble: {type: [string, "null"], description: "from the member's last report, as are advice and tail"}
        advice: {type: [string, "null"]}
        tail: {oneOf: [{$ref: "#/components/schemas/Tail"}, {type: "null"}], description: "unreplicated writes: what the member had written that the database cluster does not have"}
        lost_rows: {oneOf: [{$ref: "#/components/schemas/LostRows"}, {type: "null"}], description: "the most urgent set of lost rows that the member keeps. The rows themselves are only on its host"}
        maintenance: {type: boolean}
        rebuilt: {type: boolean, description: the member's agent has made a copy since the last rebuild was requested}
        last_rebuild: {type: integer, description: "the database cluster's count of requested rebuilds at the member's last copy"}
        process: {type: [integer, "null"], description: a number that changes with each start of the member's server}
        stopping: {type: [boolean, "null"], description: "its host shuts down, systemd stops its unit, or it is about to be restarted"}
        needs_restart: {type: [string, "null"], description: "why: a replaced program, or a changed setting"}
        lowers_limits: {type: [string, "null"], description: "settings such as max_connections that only a restart of this primary in place can lower"}
        rebuilding: {type: boolean, description: an operator has requested a rebuild}
        braked: {type: [boolean, "null"], description: "for a primary: standby-on-restart is on, so a restart brings it up as a standby. Null with the drivers exec and patroni"}
        guarded: {type: [boolean, "null"]}
        guard_trouble: {type: [string, "null"], description: "why no watchdog protects the member, where one should"}
        delay: {oneOf: [{$ref: "#/components/schemas/Delay"}, {type: "null"}], description: null for a member without a delay}
        client_rules: {enum: [same, differ, accepted, unknown, null], description: "whether this standby would let the primary's clients in; null for the primary, and for drivers other than postgresql"}
    Delay:
      type: object
      required: [state, why, seconds, min_seconds, replayed, before, settled]
      properties:
        state: {enum: [unavailable, delaying, held, replaying, stopped], description: "replaying: on its way to a transaction; stopped: it stands before one"}
        why: {type: [string, "null"], description: "why it is unavailable, or what its agent cannot do"}
        seconds: {type: number}
        min_seconds: {type: [number, "null"], description: min_delay of its agent's file}
        replayed: {$ref: "#/components/schemas/Time"}
        before: {type: [integer, "null"], description: the transaction before which it stops}
        settled: {type: boolean, description: "its agent has carried out the last hold, release or look"}
    Suspect:
      type: object
      required: [xid, committed, harm, database, tables, more_tables, rows, commits_since]
      properties:
        xid: {type: integer}
        committed: {$ref: "#/components/schemas/Time"}
        harm: {enum: [none, dropped, replaced, deleted, updated, dropped_database, altered], description: "the worst that it did. replaced: files were dropped and created, as by TRUNCATE or a rewrite; altered: a definition was changed, as by DROP COLUMN"}
        database: {type: [string, "null"]}
        tables: {type: [string, "null"], description: "quoted as in SQL, with commas between them; `damage` has the whole list"}
        more_tables: {type: boolean}
        rows: {type: integer, description: deleted or updated}
        commits_since: {type: integer, description: without gtm's heartbeats}
        last_xid: {type: integer, description: "of its subtransactions, or its own"}
        entries: {type: integer, description: how many entries of `damage` are about it}
        unnamed: {type: boolean, description: "its tables are known only to a search after a look"}
        partial: {type: boolean, description: "it began before the member's oldest WAL, and may have done more"}
        look:
          type: object
          required: [lsn, step, steps, lacks_commits, lacks_after, overlaps]
          properties:
            lsn: {type: [string, "null"], description: where this step stops}
            step: {type: integer}
            steps: {type: integer}
            lacks_commits: {type: integer, description: commits between that stop and the transaction's own}
            lacks_after: {$ref: "#/components/schemas/Time"}
            overlaps: {type: [integer, "null"], description: a later suspect whose locks this look replays}
    Damage:
      type: object
      required: [xid, action, type, name]
      properties:
        xid: {type: integer}
        action: {enum: [dropped, recreated, replaced, changed_rows, altered, renamed, detached, revived, rolled_back], description: "revived: a prepared transaction that an undo would leave open; rolled_back: one that it would roll back"}
        type: {type: string, description: "table, column, view, schema, constraint and so on"}
        name: {type: string, description: "as before the transaction, and quoted as in SQL"}
        part: {type: string, description: "the column, constraint, trigger or policy of that table"}
        to: {type: string, description: the new name}
        partition_of: {type: string}
        deleted: {type: integer}
        updated: {type: integer}
        checksum: {type: integer, description: "the sum of block * 2048 + item over the ctids of those rows, modulo 2^32"}
        step: {type: integer, description: of the look from which it is copied}
        schema_only: {type: boolean, description: "a sequence is locked at that step, so pg_dump can read only definitions"}
        oid: {type: integer, description: of a table whose rows need a copy}
        copy: {enum: [complete, incomplete, unlogged], description: whether that step shows all of its rows}
        committed: {type: boolean, description: how a revived transaction had ended}
    Undo:
      type: object
      required: [group, member, host, port, asked, means, delay, search]
      properties:
        group: {type: string}
        member: {type: [string, "null"], description: the delayed member}
        host: {type: [string, "null"]}
        port: {type: [integer, "null"]}
        asked: {$ref: "#/components/schemas/Time"}
        primary_host: {type: [string, "null"]}
        primary_port: {type: [integer, "null"]}
        means: {type: [string, "null"], description: what the request changes}
        delay: {$ref: "#/components/schemas/Delay"}
        search:
          type: [object, "null"]
          description: the last search, for an hour
          required: [asked, done, incomplete, until, earlier, suspects, target]
          properties:
            asked: {$ref: "#/components/schemas/Time"}
            done: {type: boolean}
            incomplete: {type: [string, "null"], description: why it has not read up to the present}
            until: {$ref: "#/components/schemas/Time"}
            earlier: {type: integer, description: suspects before those that are listed}
            suspects: {type: array, items: {$ref: "#/components/schemas/Suspect"}, description: "the last 12, the oldest first"}
            target: {oneOf: [{$ref: "#/components/schemas/Suspect"}, {type: "null"}], description: the transaction of `before`}
            read: {$ref: "#/components/schemas/Time"}
            damage: {type: array, items: {$ref: "#/components/schemas/Damage"}, description: "one page of the entries of the target, and then of the suspects. Pages with the same `read` belong together"}
    Tail:
      type: object
      required: [kept, bytes, transactions, tables, folder]
      properties:
        kept: {$ref: "#/components/schemas/Time"}
        bytes: {type: integer}
        missing_bytes: {type: integer, description: how many of these bytes could not be saved in the folder}
        transactions: {type: [integer, "null"], description: "null = unknown. For mysql and mariadb, `bytes` is the size of the whole binary logs that are kept"}
        tables: {type: [string, "null"]}
        folder: {type: [string, "null"], description: a folder on the host of the member's agent}
    LostRows:
      type: object
      required: [kept, rows, omissions, sets, unexpected, unacknowledged, incomplete, tables, folder]
      properties:
        kept: {$ref: "#/components/schemas/Time"}
        rows: {type: integer, description: "for redis, commands"}
        omissions: {type: integer, description: "changes that are only named, such as DDL"}
        sets: {type: integer, description: "how many sets the member keeps, with this one"}
        unexpected: {type: boolean, description: the plan of the failover had named no loss of writes}
        unacknowledged: {type: boolean, description: it is proved that no client was told of these commits}
        incomplete: {type: boolean, description: "some rows cannot be read, so the member keeps its data and does not rejoin"}
        tables: {type: [string, "null"]}
        folder: {type: string, description: "on the member's host, for gtmctl db lost-rows"}
    Epoch:
      type: object
      required: [epoch, member, timeline, floor, since, operation]
      properties:
        epoch: {type: integer}
        member: {type: [string, "null"]}
        timeline: {type: [integer, "null"]}
        floor: {type: [string, "null"], description: the position that includes every write acknowledged before this epoch}
        since: {$ref: "#/components/schemas/Time"}
        operation: {type: [string, "null"]}
    Gate:
      type: object
      required: [name, state, text]
      properties:
        name: {type: string}
        state: {enum: [ok, warned, overridden, blocked]}
        text: {type: string}
    RegionGroup:
      type: object
      required: [group, state, primary, operation, text]
      properties:
        group: {type: string}
        state: {enum: [due, moving, blocked, stands, done]}
        primary: {type: [string, "null"]}
        operation: {type: [string, "null"]}
        text: {type: [string, "null"]}
        plan: {$ref: "#/components/schemas/GroupPlan"}
    RegionPlan:
      type: object
      required: [region, kind, dry_run, operation, gates, blocked_by, users, groups, plan]
      properties:
        region: {type: string}
        kind: {enum: [evacuation, failback]}
        dry_run: {type: boolean}
        operation: {type: [string, "null"]}
        gates: {type: array, items: {$ref: "#/components/schemas/Gate"}, description: "the region's own safety checks, and the safety rules on its users"}
        blocked_by: {type: array, items: {type: string}}
        users: {type: object, properties: {order: {enum: [drain, auto, null]}, over_seconds: {type: number}, effects: {type: array, description: as in AdminChange}, effects_more: {type: integer}, serving_before: {type: integer}, serving_after: {type: integer}}}
        groups: {type: array, items: {$ref: "#/components/schemas/RegionGroup"}}
        plan: {type: string, description: "lossless, or a hash of what the region's database clusters risk"}
    LostWrites:
      type: [object, "null"]
      description: The loss of the database cluster's last failover that may have lost acknowledged writes
      properties:
        operation: {type: string}
        member: {type: string, description: "the old primary"}
        forecast_seconds: {type: [number, "null"], description: the upper bound}
        back: {type: boolean}
        transactions: {type: [integer, "null"], description: counted when the old primary came back with unreplicated writes}
        bytes: {type: [integer, "null"]}
        text: {type: string}
    GroupPlan:
      type: object
      required: [group, kind, dry_run, epoch, from, to, gates, blocked_by, steps, forecast, failover_needs, operation]
      properties:
        group: {type: string}
        kind: {enum: [failover, switchover, undo]}
        dry_run: {type: boolean}
        epoch: {type: [integer, "null"], description: the epoch before the move}
        from: {type: [string, "null"]}
        to: {type: [string, "null"], description: the target as things stand}
        gates: {type: array, items: {$ref: "#/components/schemas/Gate"}}
        blocked_by: {type: array, items: {type: string}}
        steps: {type: array, items: {$ref: "#/components/schemas/PlannedStep"}}
        forecast: {$ref: "#/components/schemas/Forecast"}
        failover_needs: {type: string}
        operation: {type: [string, "null"], description: the operation that was started}
        outage_so_far_seconds: {type: [number, "null"], description: the time since the last sign of life of a lost primary}
        accepts_loss: {type: boolean, description: the plan relies on accept_loss}
        unfenced: {type: boolean, description: "nothing proves that the old primary stops"}
        losses_accepted: {type: boolean, description: "the forecast's `loses` names nothing but findings that gtm.accept lists"}
        to_drained_host: {type: boolean, description: the target of this switchover has the address of a drained node}
        plan_hash: {type: [string, "null"], description: "changes with the epoch, the synchronous standbys, the requested target, a proof, or a fifth more of loss"}
        approves: {type: [string, "null"], description: the operation that is waiting for the approval of this plan}
        plan: {type: object, description: "from why, while an approval is awaited: the GroupPlan to approve"}
    PlannedStep:
      type: object
      required: [name, does, forecast_seconds]
      properties:
        name: {type: string}
        does: {type: string}
        forecast_seconds: {type: number}
    Forecast:
      type: object
      required: [outage_seconds, lossless, loss_bytes]
      properties:
        outage_seconds: {type: [number, "null"], description: the time from the operation's claim until writes are acknowledged}
        lossless: {type: boolean, description: "no acknowledged write can be lost"}
        loses: {type: [string, "null"], description: "what is lost although the new primary has all acknowledged WAL, such as unlogged tables or logical slots"}
        keeps_all_else: {type: boolean, description: "no acknowledged write can be lost apart from what `loses` names"}
        loss_bytes: {type: [number, "null"], description: "at the primary's last report; null = unknown"}
        may_use_rpo: {type: boolean, description: "if its proof fails, the failover may lose up to targets.rpo without asking again"}
        loss_seconds: {type: [number, "null"], description: at most this many seconds of writes are lost; null = unknown}
    OperationCertificate:
      type: object
      required: [v, evidence, audit]
      properties:
        v: {const: 1}
        evidence:
          type: object
          required: [v, id, operation, records]
          description: "its compact text, with the members in this order, has the SHA-256 that `before` of the last audit entry names"
          properties:
            v: {const: 1}
            id: {type: string}
            audit_after: {type: integer, description: where in the audit log to look for the operation's beginning}
            audit_ends_after: {type: integer, description: where in the audit log to look for the operation's end}
            operation: {type: object, description: the operation's document in the journal}
            records: {type: array, items: {type: object}, description: "for each change of who may write: at_ms, node, spec, own, sync, members, votes as they were read, and `then`, the new own"}
        audit: {type: array, items: {type: string}, description: "the audit entries as they are stored, up to that of the operation's end"}
    MoveClients:
      type: object
      description: "the clients of the old primary, and whether each has reached the new one"
      required: [items, partial, awaited]
      properties:
        partial: {type: boolean, description: there were more clients than a list holds}
        awaited: {type: boolean, description: "a switchover ended less than 5 s ago, and an active client is not back yet"}
        items:
          type: array
          items:
            type: object
            required: [role, address, application, sessions, was, back, seconds]
            properties:
              role: {type: string}
              address: {type: string}
              application: {type: [string, "null"]}
              sessions: {type: integer, description: the most that it had at once}
              was: {enum: [active, idle, pooled, occasional, tool]}
              back: {type: boolean}
              seconds: {type: [number, "null"], description: from the start of the operation until it was back}
    Operation:
      type: object
      required: [id, kind, subject, state, step, by, reason, automatic, accept_loss, owner, from, to, why, began, ended, seconds]
      properties:
        id: {type: string}
        kind: {type: string, description: "failover, switchover, undo, shift, evacuation, failback, drill, plan; later versions may have others"}
        parent: {type: [string, "null"], description: "the region's operation, or the drill, that started this one"}
        groups: {type: array, items: {$ref: "#/components/schemas/RegionGroup"}, description: for an evacuation or failback; not in lists}
        plan_steps: {type: array, items: {$ref: "#/components/schemas/PlanRunStep"}, description: for the run of a runbook; not in lists}
        approval: {$ref: "#/components/schemas/PlanEvaluation", description: "while a runbook waits for an approval: the steps that the approval allows"}
        skippable: {type: array, items: {type: string}, description: the runbook's blocked steps}
        clients: {$ref: "#/components/schemas/MoveClients", description: "of a move that is DONE, if they are known; not in lists"}
        proxies:
          type: array
          description: "whether clients can write through each proxy now; only while the operation is DONE and is its database's last move, or has that as a part; not in lists"
          items:
            type: object
            required: [group, name, result, why]
            properties:
              group: {type: string}
              name: {type: string}
              result: {enum: [writable, testing, unknown, blocked]}
              why: {type: [string, "null"]}
        subject: {type: string}
        state: {enum: [RUNNING, PARKED, DONE, ABORTED]}
        step: {type: string, description: the current or last step}
        by: {type: [string, "null"]}
        reason: {type: [string, "null"]}
        automatic: {type: boolean}
        accept_loss: {type: boolean, description: "the operation may continue without its proof; false again once a promotion has used that, which `with` then says"}
        loses: {type: [string, "null"], description: "what a move left behind, as in its forecast"}
        with: {type: [string, "null"], description: "the steps and pause of a shift; a loss that was accepted"}
        owner: {type: [string, "null"], description: the node that last advanced the operation}
        from: {type: [string, "null"]}
        to: {type: [string, "null"]}
        why: {type: [string, "null"], description: why the operation is PARKED or ABORTED}
        began: {$ref: "#/components/schemas/Time"}
        ended: {$ref: "#/components/schemas/Time"}
        seconds: {type: number}
        trace_id: {type: [string, "null"], description: "32 hex digits; null on a node without `traces`; not in lists"}
        steps_dropped: {type: integer}
        steps: {type: array, items: {$ref: "#/components/schemas/Step"}}
        waits_for: {type: [string, "null"]}
        ways_out: {type: array, items: {$ref: "#/components/schemas/WayOut"}, description: "for a PARKED operation: the operator's options"}
        plan: {$ref: "#/components/schemas/GroupPlan", description: "while the operation waits for an approval: safety checks and forecast"}
        plan_hash: {type: [string, "null"]}
        asks_because: {type: [string, "null"]}
        loss: {$ref: "#/components/schemas/LostWrites"}
    UnreadableOperation:
      type: object
      required: [id, state, why]
      properties: {id: {type: string}, state: {const: UNREADABLE}, why: {type: string}}
    Step:
      type: object
      required: [name, does, began, ended, seconds, found]
      properties:
        name: {type: string}
        does: {type: [string, "null"]}
        began: {$ref: "#/components/schemas/Time"}
        ended: {$ref: "#/components/schemas/Time"}
        seconds: {type: number}
        found: {type: [string, "null"], description: the evidence on which the step ended}
    Plan:
      type: object
      required: [name, version, parameters, steps_count, state, why, evaluated, running]
      properties:
        name: {type: string}
        version: {type: string, description: a hash of the runbook}
        parameters: {type: array, items: {type: string}}
        steps_count: {type: integer}
        state: {enum: [green, unknown, red], description: the result of the last automatic evaluation}
        why: {type: [string, "null"]}
        evaluated: {$ref: "#/components/schemas/Time"}
        running: {type: [string, "null"], description: the id of the run's operation}
        steps: {type: array, items: {type: object}, description: "as they are configured, with kind and usual_seconds; not in lists"}
    PlanEvaluation:
      type: object
      required: [plan, version, with, step, state, why, forecast_seconds, steps, plan_hash]
      properties:
        plan: {type: string}
        version: {type: string}
        with: {type: object, additionalProperties: {type: string}}
        step: {type: [string, "null"], description: "the approve step whose later steps these are; null: all steps"}
        state: {enum: [green, unknown, red]}
        why: {type: [string, "null"]}
        forecast_seconds: {type: number, description: "the duration of the longest path through the runbook, without steps whose time is not known"}
        plan_hash: {type: string, description: "a hash of version, values and forecast"}
        dry_run: {type: boolean}
        operation: {type: [string, "null"]}
        refused: {type: [string, "null"], description: "for a dry run: why the run would not start"}
        steps:
          type: array
          items:
            type: object
            required: [name, kind, after, state, text, region, room, forecast_seconds, way_back, left_out]
            properties:
              name: {type: string}
              kind: {type: string}
              after: {type: array, items: {type: string}}
              state: {enum: [ok, warned, unknown, blocked]}
              text: {type: string}
              region: {type: [string, "null"], description: the region that a shift or capacity step is about}
              room: {enum: [comes, lacks, null], description: "where capacity is missing: whether scaling targets can start it"}
              forecast_seconds: {type: [number, "null"]}
              changes: {type: [string, "null"], description: "what the step changes when it runs; null: nothing, or a parameter has no value"}
              way_back: {type: [string, "null"], description: "how the step is undone; null: it changes nothing"}
              left_out: {type: [string, "null"], description: why a drill only forecasts the step}
    PlanRunStep:
      type: object
      required: [name, kind, state, text, began, ended, seconds, usual_seconds, slow, operation]
      properties:
        name: {type: string}
        kind: {type: string}
        state: {type: string, x-extensible-enum: [pending, running, asks, stands, done, left_out, skipped, undoing, stuck, undone, stays, cancelled]}
        text: {type: [string, "null"]}
        began: {$ref: "#/components/schemas/Time"}
        ended: {$ref: "#/components/schemas/Time"}
        seconds: {type: [number, "null"]}
        usual_seconds: {type: [number, "null"], description: the 75th percentile of the step's past durations}
        slow: {type: boolean, description: the step has taken longer than that}
        operation: {type: [string, "null"], description: the operation of a switchover step}
    PlanRunChange:
      type: object
      required: [operation, subject, step, verb, dry_run, cost]
      properties:
        operation: {type: string}
        subject: {type: string}
        step: {type: string, description: the operation's step}
        verb: {enum: [approve, skip]}
        dry_run: {type: boolean}
        cost: {type: string}
        approval: {$ref: "#/components/schemas/PlanEvaluation"}
    WayOut:
      type: object
      required: [verb, possible, text]
      properties:
        verb: {enum: [approve, resume, abort, resolve]}
        possible: {type: boolean}
        text: {type: string, description: "what this option costs, or why it is not possible"}
    OperationChange:
      type: object
      required: [operation, subject, step, verb, dry_run, cost]
      properties:
        operation: {type: string}
        subject: {type: string}
        step: {type: string}
        verb: {enum: [resume, abort, resolve]}
        dry_run: {type: boolean}
        cost: {type: string}
        drill: {type: string, description: "for a drill: its name"}
        parked: {type: boolean, description: "for a drill: it was PARKED, and now stops waiting"}
        warning: {type: [string, "null"], description: "for a shift on a standalone node: it is active but not saved, so the journal does not show it yet"}
    DrillLevel: {enum: [evaluate, dry_run, isolated, restore, drain, switchover, fault]}
    DrillOutcome: {enum: [PASS, FAIL, ABORTED, INCONCLUSIVE, PRECHECK_FAILED, CAPACITY_FAILED, null], description: "null: no check has failed so far"}
    Drill:
      type: object
      required: [name, level, plan, region, schedule, next, held_why, overdue, last_pass, running, runs]
      properties:
        name: {type: string}
        level: {enum: [evaluate, dry_run, isolated, restore, drain, switchover, fault, next], description: "next: drain, fault and switchover in turn"}
        next_level: {$ref: "#/components/schemas/DrillLevel"}
        plan: {type: [string, "null"]}
        region: {type: [string, "null"], description: "next: all regions in turn"}
        next_region: {type: [string, "null"]}
        schedule: {type: [string, "null"]}
        timezone: {type: [string, "null"]}
        calendar: {type: [string, "null"]}
        duration_ms: {type: integer}
        next: {type: [string, "null"], format: date-time}
        held_why: {type: [string, "null"], description: why the next scheduled run will not start}
        overdue: {type: boolean}
        overdue_at: {type: [string, "null"], format: date-time}
        last_pass: {type: [string, "null"], format: date-time}
        passes:
          type: object
          description: "the last pass of each region/NAME and group/NAME, the newest first; at most 200"
          additionalProperties: {type: object, properties: {level: {$ref: "#/components/schemas/DrillLevel"}, duration_ms: {type: integer, description: "0: nothing was moved"}, at: {type: string, format: date-time}}}
        missed: {type: [string, "null"], format: date-time, description: the last scheduled run that was missed}
        running: {type: [string, "null"], description: the id of the current run}
        step: {type: [string, "null"]}
        runs: {type: array, items: {$ref: "#/components/schemas/DrillRun"}, description: newest first}
    DrillRun:
      type: object
      required: [id, outcome, verdict, began, ended, outage_ms, target_ms]
      properties:
        id: {type: string}
        outcome: {$ref: "#/components/schemas/DrillOutcome"}
        verdict: {type: [string, "null"]}
        level: {$ref: "#/components/schemas/DrillLevel"}
        region: {type: [string, "null"]}
        began: {type: string, format: date-time}
        ended: {type: [string, "null"], format: date-time}
        outage_ms: {type: [number, "null"], description: the upper end of the outage's interval}
        target_ms: {type: [number, "null"]}
        recovery_ms: {type: [number, "null"], description: "only at level restore: the time until the restored server took a write"}
        recovery_point_ms: {type: [number, "null"], description: "only at level restore: the age of the last commit in the WAL archive"}
        noted: {type: boolean, description: the run has notes or signatures; only when a single drill is requested}
    DrillSlot:
      type: object
      required: [drill, level, region, at, until, held_why]
      properties:
        drill: {type: string}
        level: {$ref: "#/components/schemas/DrillLevel"}
        region: {type: [string, "null"]}
        at: {type: string, format: date-time}
        until: {type: [string, "null"], format: date-time}
        held_why: {type: [string, "null"]}
    DrillOrder:
      type: object
      additionalProperties: false
      properties:
        region: {type: string, description: use this region instead of the drill's own}
        duration_s: {type: number, minimum: 1, maximum: 86400, description: use this duration instead of the drill's own}
        reason: {type: [string, "null"], maxLength: 319}
    DrillStart:
      type: object
      required: [operation, drill]
      properties: {operation: {type: string, description: also the id of its report}, drill: {type: string}}
    DrillAbort:
      type: object
      additionalProperties: false
      properties:
        drill: {type: string, description: "abort only if this drill, or the run with this id, is running"}
        reason: {type: [string, "null"], maxLength: 319}
    DrillReport:
      type: object
      description: "The report grows during the run, and never changes once `ended` is set. The report of a dry run has no id. null means unknown."
      required: [v, drill, level, began, outcome, checks, measures, not_exercised]
      properties:
        v: {type: integer}
        id: {type: [string, "null"]}
        drill: {type: string}
        level: {$ref: "#/components/schemas/DrillLevel"}
        plan: {type: [string, "null"]}
        region: {type: [string, "null"]}
        scheduled: {type: [string, "null"], format: date-time, description: "the scheduled time; null: started by hand"}
        by: {type: [string, "null"]}
        reason: {type: [string, "null"]}
        began: {type: [string, "null"], format: date-time}
        ended: {type: [string, "null"], format: date-time}
        outcome: {$ref: "#/components/schemas/DrillOutcome"}
        verdict: {type: [string, "null"], description: "the result in one sentence, with its figure"}
        step: {type: [string, "null"]}
        waits: {type: [string, "null"]}
        config: {type: object, description: the drill as the configuration defined it}
        config_sha256: {type: [string, "null"], description: the hash of the whole cluster configuration}
        own_plan: {type: boolean}
        no_users: {type: boolean, description: "level switchover in a region without endpoints: only primaries move"}
        duration_ms: {type: integer, description: the requested duration}
        version: {type: string}
        next_due: {type: [string, "null"], format: date-time}
        checks:
          type: array
          items: {type: object, required: [step, name, ok, text], properties: {step: {type: string}, name: {type: string}, ok: {type: [boolean, "null"]}, text: {type: string}}}
        measures:
          type: array
          items:
            type: object
            required: [what, unit, target, actual, at_least, ok]
            properties:
              what: {type: string}
              unit: {type: string, description: "ms, rows, bytes, requests, %"}
              target: {type: [number, "null"]}
              actual: {type: [number, "null"]}
              at_least: {type: [number, "null"], description: "the lower end, where actual is the upper end of an interval"}
              forecast: {type: [number, "null"]}
              ok: {type: [boolean, "null"]}
        timeline:
          type: array
          items: {type: object, required: [step, took_ms], properties: {step: {type: string}, began: {type: [string, "null"], format: date-time}, ended: {type: [string, "null"], format: date-time}, took_ms: {type: [number, "null"]}, found: {type: [string, "null"]}}}
        scouts:
          type: [object, "null"]
          properties:
            interval_ms: {type: number}
            names: {type: array, items: {type: string}}
            requests: {type: [number, "null"]}
            failed: {type: [number, "null"]}
            outage_ms: {type: [object, "null"], properties: {from: {type: [number, "null"]}, to: {type: [number, "null"]}}}
            unanswered: {type: boolean, description: "an outage was still going on at the end; `to` is how long it had lasted"}
            whole: {type: boolean, description: "false: a synthetic probe started late, or stopped reporting"}
            ttl_ms: {type: [number, "null"], description: the longest TTL of the names}
            resolver: {type: [string, "null"]}
            baseline_in_region: {type: [number, "null"], description: the share of the baseline's responses that came from the evacuated region}
            left_after_ms: {type: [number, "null"], description: "the time from the step leave to the region's last response; null: some probes stayed there"}
            tail: {type: [object, "null"], description: "{of, before, share, remaining, for_ms, goes_on}: what the region still got after the TTL, by load reports and capacity.load; remaining is compared with max_remaining"}
            tail_unseen: {type: [string, "null"], description: why a source in capacity.load did not show what the region still got}
            phases: {type: array, description: "{phase, vantages: [{node, region (whose user it played), resolver, requests, failed, outage_ms, p50_ms, worst_ms, answered_by, last_error}]}"}
        not_exercised: {type: array, items: {type: string}}
        last_runs: {type: array, items: {$ref: "#/components/schemas/DrillRun"}}
        parts: {type: object, description: "what each part recorded, and how it is undone; a part's `tables` ({title, rows}) are for people"}
        sha256: {type: [string, "null"], description: "the hash of the stored text, which is this object without sha256, notes and white space"}
        notes: {type: [array, "null"], items: {$ref: "#/components/schemas/DrillNote"}, description: "null: they cannot be read"}
    DrillNote:
      type: object
      required: [kind, report, sha256, at, by, role, text]
      properties:
        kind: {enum: [note, signature]}
        report: {type: string}
        sha256: {type: string, description: the hash of the report that the entry belongs to}
        at: {type: string, format: date-time}
        by: {type: string}
        role: {type: string}
        text: {type: [string, "null"]}
        severity: {enum: [low, medium, high, null]}
        owner: {type: [string, "null"]}
        due: {type: [string, "null"], format: date}
        repeat: {type: [string, "null"]}
        dry_run: {type: boolean, description: only in the answer to a POST}
    DrillFinding:
      type: object
      additionalProperties: false
      required: [text]
      properties:
        text: {type: string, minLength: 1, maxLength: 1000}
        severity: {enum: [low, medium, high, null]}
        owner: {type: [string, "null"], maxLength: 100}
        due: {type: [string, "null"], format: date}
        repeat: {type: [string, "null"], description: the id of the run that repeated it}
        sha256: {type: [string, "null"], description: accept only if the report has this hash}
    DrillSignOff:
      type: object
      additionalProperties: false
      properties:
        text: {type: [string, "null"], maxLength: 1000}
        sha256: {type: [string, "null"], description: accept only if the report has this hash}
    MemberChange:
      type: object
      required: [group, member, epoch, dry_run, means, voters_stay]
      properties:
        group: {type: string}
        member: {type: [string, "null"], description: "null: all"}
        epoch: {type: integer}
        dry_run: {type: boolean}
        means: {type: string}
        rebuild: {type: integer, description: "counts the requested rebuilds. This one is done when the member's last_rebuild reaches it"}
        voters_stay: {type: boolean, description: "members in maintenance stay synchronous standbys, because too few others are left"}
    FleetCost:
      type: object
      description: "Money is in `currency`; a month has 730 hours; null is unknown."
      required: [fleet, currency, unit, actual_per_month, plan_per_month, cheapest_per_month, efficiency, unknown, regions]
      properties:
        fleet: {type: string}
        currency: {type: [string, "null"]}
        unit: {type: string}
        actual_per_month: {type: [number, "null"], minimum: 0}
        plan_per_month: {type: [number, "null"], minimum: 0}
        cheapest_per_month: {type: [number, "null"], minimum: 0}
        efficiency: {type: [number, "null"], minimum: 0, description: "cheapest ÷ actual; above 1 while less is running than the recovery objective needs"}
        unknown: {type: [string, "null"], description: the first reason for a null}
        regions:
          type: array
          items:
            type: object
            required: [region, replica_per_hour, running, actual_per_month, plan_per_month]
            properties:
              region: {type: string}
              replica_per_hour: {type: [number, "null"], minimum: 0}
              running: {type: [integer, "null"], minimum: 0}
              actual_per_month: {type: [number, "null"], minimum: 0}
              plan_per_month: {type: [number, "null"], minimum: 0}
        mix:
          type: [object, "null"]
          description: Not in the list; null for a scaling target without types and a catalogue.
          required: [waits, changed_at, at, why, fault, in_force, cheapest, impossible, ways_out, proposals]
          properties:
            waits: {type: [string, "null"], description: "why nothing is planned now; the leader knows most"}
            changed_at: {type: [string, "null"], format: date-time}
            at: {type: [string, "null"], format: date-time, description: when the mix was solved}
            why: {type: [string, "null"], description: "why the mix was replaced then, or was not"}
            fault: {type: [string, "null"], description: the error of gtm-solve}
            in_force: {$ref: "#/components/schemas/MixPlan"}
            cheapest: {$ref: "#/components/schemas/MixPlan"}
            impossible: {type: [boolean, "null"], description: it is proven that no plan meets every rule}
            ways_out:
              type: [array, "null"]
              items: {type: object, required: [text, per_month, keeps_promises], properties: {text: {type: string}, per_month: {type: number}, keeps_promises: {type: boolean}}}
            proposals:
              type: [array, "null"]
              items: {type: object, required: [region, from, to, saves_per_month, text], properties: {region: {type: string}, from: {type: string}, to: {type: string}, saves_per_month: {type: number}, text: {type: string}}}
    MixPlan:
      type: [object, "null"]
      required: [per_month, committed_per_month, transfer_per_month, regions]
      properties:
        per_month: {type: number, description: "the monthly cost, including the next two fields"}
        committed_per_month: {type: number}
        transfer_per_month: {type: number}
        by: {enum: [solver, greedy], description: "only in `cheapest`, as are the next three fields"}
        bound_per_month: {type: [number, "null"]}
        gap: {type: [number, "null"], description: how far the cost without commitments is above the bound}
        cpu_s: {type: number}
        regions:
          type: array
          items:
            type: object
            required: [region, demand, units, spot_share, per_month, pools]
            properties:
              region: {type: string}
              demand: {type: number}
              units: {type: number, description: what its instances carry}
              spot_share: {type: number}
              per_month: {type: number}
              pools:
                type: array
                items: {type: object, required: [type, reserved, on_demand, spot], properties: {type: {type: string}, reserved: {type: integer}, on_demand: {type: integer}, spot: {type: integer}}}
    Fleet:
      type: object
      required: [name, pool, provider, mode, since, by, reason, covered, decided, trouble, regions]
      properties:
        name: {type: string}
        pool: {type: string}
        provider: {type: [string, "null"]}
        mode: {enum: [advice, acting, paused]}
        since: {type: [string, "null"], format: date-time}
        by: {type: [string, "null"]}
        reason: {type: [string, "null"]}
        covered: {enum: [fits, short, unknown, null], description: "whether the minimum replicas cover the loss of any region; null: that is not being planned for now"}
        decided: {type: [string, "null"], format: date-time, description: when the leader last wrote the minimum replicas}
        trouble: {type: [string, "null"]}
        regions: {type: array, items: {$ref: "#/components/schemas/FleetRegion"}}
    FleetRegion:
      type: object
      description: "Counts are replicas; null is unknown"
      required: [region, serves, demand, demand_is, per_replica, floor, warm_floor, aim, needed, binds, why, floor_there, ready, ceiling, node, trouble, starts, scale]
      properties:
        region: {type: string}
        serves: {type: boolean}
        demand: {type: [number, "null"]}
        demand_is: {type: string}
        per_replica: {type: [number, "null"]}
        floor: {type: [integer, "null"], description: "the minimum replicas; in dry-run mode, the minimum that would be set"}
        warm_floor: {type: [integer, "null"], description: the replicas that should be kept warm}
        aim: {type: [integer, "null"], description: where the minimum is heading when nothing holds it back}
        needed: {type: [integer, "null"], description: the hot and warm replicas that are needed; above the maximum (ceiling) where that breaks a recovery objective}
        binds: {type: [string, "null"], description: "the word of the reason that decides, or ceiling if the maximum does"}
        why: {type: [string, "null"]}
        floor_there: {type: [integer, "null"], description: the minimum as the provider has it}
        own_floor: {type: [integer, "null"], description: the last minimum that someone other than gtm wrote}
        wanted: {type: [integer, "null"]}
        ready: {type: [integer, "null"]}
        warm: {type: [integer, "null"]}
        ceiling: {type: [integer, "null"]}
        ceiling_is: {type: [string, "null"]}
        autoscaler: {type: [string, "null"]}
        node: {type: [string, "null"], description: the node that acts in the region}
        trouble: {type: [string, "null"]}
        remark: {type: [string, "null"], description: "what the provider could not read or do, apart from the minimum"}
        starts: {type: object, description: "the time from the request until replicas serve, by tier: warm, burst", additionalProperties: {type: object, properties: {count: {type: integer}, median_s: {type: [number, "null"]}, p90_s: {type: [number, "null"]}, last_success: {type: [string, "null"], format: date-time}}}}
        scale: {type: [object, "null"], required: [min, max, until, by, reason], properties: {min: {type: [integer, "null"]}, max: {type: boolean}, until: {type: string, format: date-time}, by: {type: [string, "null"]}, reason: {type: [string, "null"]}}}
        reasons: {type: array, description: not in lists, items: {type: object, properties: {kind: {enum: [floor, demand, ceiling, hold]}, word: {type: string}, replicas: {type: [integer, "null"]}, advice: {type: boolean}, text: {type: string}}}}
        after_loss: {type: object, description: "not in lists: the minimum that is set at once when that region is lost", additionalProperties: {type: integer}}
    FleetMoment:
      type: object
      required: [at, local, timezone, what, min, max, factor]
      properties: {at: {type: string, format: date-time}, local: {type: string}, timezone: {type: string}, what: {type: string}, min: {type: [integer, "null"]}, max: {type: [integer, "null"]}, factor: {type: [number, "null"]}}
    FleetScale:
      type: object
      description: "One of min, max and clear; the first two with until"
      additionalProperties: false
      properties: {min: {type: integer, minimum: 0, maximum: 1000000}, max: {const: true, description: raise the minimum to the maximum replicas}, clear: {const: true}, region: {type: string, description: "default: all"}, until: {type: string, format: date-time}, reason: {type: [string, "null"]}}
    FleetChange:
      type: object
      required: [fleet, dry_run, means]
      properties: {fleet: {type: string}, dry_run: {type: boolean}, means: {type: string}}
    EndpointCounts:
      type: object
      required: [total, serving, up, degraded, down, unknown, overridden, held, partial]
      properties: {total: {type: integer}, serving: {type: integer}, up: {type: integer}, degraded: {type: integer}, down: {type: integer}, unknown: {type: integer}, overridden: {type: integer, description: "endpoints with an override on themselves, their pool or their region"}, held: {type: integer, description: endpoints that get none of their weight}, partial: {type: integer, description: "endpoints that ramp up or drain, and get a part of their weight"}}
    HealthCounts:
      type: object
      required: [total, up, degraded, down, unknown]
      properties: {total: {type: integer}, up: {type: integer}, degraded: {type: integer}, down: {type: integer}, unknown: {type: integer}}
    ClusterStatus:
      type: object
      description: only on a node with etcd
      required: [mode, why, mode_since, view, intent, drained, vantage, leader, store, nodes]
      properties:
        mode: {enum: [start, follow, lead, merge, isolated, held], description: "what this node's answers follow"}
        why: {type: string}
        mode_since: {$ref: "#/components/schemas/Time"}
        view: {type: integer, description: the revision of the agreed health status that is served; 0 = none yet}
        intent: {type: integer, description: the revision of the configuration that is served; 0 = none yet}
        drained: {type: boolean}
        vantage: {type: object, required: [fit, why], properties: {fit: {type: boolean, description: this node's health checks count in the vote}, why: {type: string}}}
        leader: {type: object, required: [node, region, fence, since], properties: {node: {type: [string, "null"]}, region: {type: [string, "null"]}, fence: {type: integer}, since: {$ref: "#/components/schemas/Time"}}}
        store:
          type: object
          required: [link, since, why, age_seconds, saved_copy, cluster_id, epoch, revision, alien_objects, endpoints]
          properties:
            link: {enum: [connecting, fresh, away, refused]}
            since: {$ref: "#/components/schemas/Time"}
            why: {type: [string, "null"]}
            age_seconds: {type: [number, "null"], description: the time since a quorum of etcd was heard}
            saved_copy: {type: boolean, description: the node's data comes from its saved copy on disk}
            cluster_id: {type: string}
            epoch: {type: integer}
            revision: {type: integer}
            alien_objects: {type: integer, description: keys that cannot be read}
            alien_key: {type: string, description: one of them}
            alien_why: {type: string}
            endpoints: {type: array, items: {type: object, required: [url, chosen, ejected_seconds, latency_seconds, version, error], properties: {url: {type: string}, leader: {type: boolean, description: "it is etcd's leader, as a member said within the last 10 s"}, chosen: {type: boolean}, answers: {type: [boolean, "null"], description: "whether the member answers this node and has a leader; null = not known yet"}, why: {type: [string, "null"], description: "why the member is unavailable, if answers is false"}, ejected_seconds: {type: number}, latency_seconds: {type: number}, version: {type: string}, error: {type: [string, "null"]}, certificate_expires: {$ref: "#/components/schemas/Time"}}}}
            members: {type: array, description: "as etcd last listed them, which it is asked to do once a minute; empty if it never has", items: {type: object, required: [peer_url, learner, certificate_expires], properties: {peer_url: {type: string}, learner: {type: boolean}, certificate_expires: {$ref: "#/components/schemas/Time"}}}}
            members_by_region: {type: object, description: "the etcd_members of each region that states them", additionalProperties: {type: integer}}
        last_snapshot: {type: [object, "null"], description: the newest that any node has saved, required: [node, path, saved], properties: {node: {type: string}, path: {type: string}, saved: {$ref: "#/components/schemas/Time"}}}
        nodes: {type: object, required: [total, vantages, fit, controllers], properties: {total: {type: integer}, vantages: {type: integer, description: the nodes with the role health}, fit: {type: integer, description: how many of those vote}, controllers: {type: integer}}}
    Overview:
      type: object
      required: [now, status, regions, flows, users, names, problems, problems_more, groups, operations, last_failover, automation, etcd, elsewhere, versions]
      properties:
        now: {type: string, format: date-time}
        status: {$ref: "#/components/schemas/Status"}
        regions: {type: array, items: {$ref: "#/components/schemas/Region"}}
        flows: {type: array, maxItems: 100, items: {$ref: "#/components/schemas/Flow"}, description: the largest flows}
        users: {anyOf: [{$ref: "#/components/schemas/Users"}, {type: "null"}], description: without choices; null while the node starts}
        names: {anyOf: [{$ref: "#/components/schemas/NameCounts"}, {type: "null"}], description: null while the node starts}
        problems: {type: array, maxItems: 50, items: {$ref: "#/components/schemas/Problem"}, description: the worst problems; the cause of each is among them}
        problems_more: {type: integer, minimum: 0}
        hosts: {type: array, maxItems: 100, items: {$ref: "#/components/schemas/Host"}, description: "those that are down or drained come first; a removed host is listed only while it has a member of etcd or of a database"}
        headline:
          type: [object, "null"]
          description: "Whether users are served, as the web UI and gtmctl status say it. It follows from the other members."
          required: [state, text, short]
          properties: {state: {enum: [ok, run, moved, unknown, degraded, down]}, text: {type: string, description: "one sentence of at most two clauses, without its full stop"}, short: {type: string, description: its worst part}, more: {type: [string, "null"], description: what else is wrong}}
        groups:
          type: array
          maxItems: 50
          description: the unhealthy database clusters come first
          items:
            type: object
            required: [name, health, why, writer, region, awaits_approval, operation, outage_so_far_seconds]
            properties: {name: {type: string}, health: {$ref: "#/components/schemas/HealthWord"}, why: {type: [string, "null"]}, writer: {type: [string, "null"]}, region: {type: [string, "null"], description: "the region of the primary, or of the primary that was lost"}, awaits_approval: {type: boolean}, operation: {type: [string, "null"]}, outage_so_far_seconds: {type: [number, "null"]}}
        operations: {type: array, maxItems: 20, items: {$ref: "#/components/schemas/Operation"}, description: "unfinished operations, without steps; PARKED ones come first, with waits_for, ways_out and, for an approval, plan"}
        last_failover:
          type: [object, "null"]
          description: the newest failover of a database cluster that is DONE and still in the journal
          required: [operation, group, ended, outage_seconds, rto_seconds, lossless]
          properties: {operation: {type: string}, group: {type: string}, ended: {$ref: "#/components/schemas/Time"}, outage_seconds: {type: [number, "null"]}, rto_seconds: {type: [number, "null"], description: the database cluster's target}, lossless: {type: boolean, description: "false: acknowledged writes were, or may have been, lost"}}
        automation: {$ref: "#/components/schemas/Automation"}
        etcd: {type: [object, "null"], required: [members, up], description: "the members of etcd.endpoints; a member counts as up until it has missed two requests, ten seconds apart", properties: {members: {type: integer}, up: {type: integer}}}
        rollout: {$ref: "#/components/schemas/Rollout", description: only while a revision is rolling out}
        emergency: {type: array, items: {$ref: "#/components/schemas/EmergencyDrain"}, description: "emergency drains that have not ended; only when there are any"}
        former_servers: {type: array, description: "HOST:PORT of the hosts that were removed or have another address now", items: {type: string}}
        elsewhere: {type: array, maxItems: 10, description: "other nodes with api.listen, one of each region first", items: {type: object, required: [name, region, api], properties: {name: {type: string}, region: {type: string}, api: {type: string, description: "HOST:PORT"}}}}
        versions:
          type: object
          description: "Each number changes when its subject has changed, and after a restart; the numbers do not count upwards. Lags, latencies and rates do not count as changes."
          required: [health, names, groups, operations, intent, audit]
          properties: {health: {type: integer}, names: {type: integer}, groups: {type: integer}, operations: {type: integer}, intent: {type: integer}, audit: {type: integer}}
          additionalProperties: {type: integer}
    ProblemName:
      type: string
      description: "x-extensible-enum has the names of this version, which docs/problems.md explains; later versions may have others, and other nodes may report them"
      x-extensible-enum: [
        AddressMissing, AddressesLeftOut, AgentOff, AgentSilent, AlertNotDelivered, AlertRouteWrong, AliasWrong, AnswersUnsigned,
        ApiNotListening, ApprovalWaits, ArchiveHole, ArchiverFails, AuditBroken, AutoNeedsApproval, AutomationPaused, BudgetExceeded,
        CannotStepBack, CapacityDiffers, CapacityRunsOut, CapacityUnknown, CertificateExpiresSoon, CertificateWrong, CheckNotMade,
        ClientsNotBack, ClockOff, ConfigReloadFailed, ConnectionsNearLimit, CopiesNotKept, CostAbovePlan, CostInefficient, DataFilesDamaged,
        DelegationWrong, DemandAboveRoom, DiskNearlyFull, DnsNotListening, DnsTracked, DomainWouldBreak, DrillFailed, DrillOrder,
        DrillOverdue, DrillReportsFull, DrillRuns, DrillUndoFails, EmergencyHeld, EmergencyOrder, EmergencyUnheard, EmergencyUnsaved,
        EndpointHeld, EndpointsNotChecked, ErrorRateUnknown, ExecutorNotRunning, FateUnknown, FleetCeiling, FleetDemandUnknown,
        FleetEventShort, FleetFloorPutBack, FleetLate, FleetMinimumRaised, FleetNotKept, FleetProviderFailing, FleetStandbyUp,
        FleetUnreached, FleetWrong, ForecastDropped, ForecastLimited, GeoDatabaseMissing, GeoDatabaseStale, GroupNotFounded,
        GroupStoreBehind, GroupUnprotected, GroupUnreadable, GroupWaits, GuardMissing, HealthUnknown, HostRemovalUnfinished, InMaintenance,
        IntentDamaged, IntentNotServed, IsolatedFrozen, KindNotActive, KvCopyLags, KvCopyStopped, KvDeadLetters, KvLeaderDrained,
        KvMemberAway, KvNoMajority, KvPlacement, KvQuota, KvRefused, LagBeyondRpo, LatencyTableMissing, LatencyTableWrong, LoadImplausible,
        LoadReportsStale, LoadUnknown, LoginFailing, LostRowsKept, MemberAdvice, MemberRebuilding, MemberTrouble, MemberUnreachable,
        MetricsNotListening, MixImpossible, MoveAtRisk, NameNotResolved, NameServerWrong, NoLeader, NoVerdict, NoZones, NodeDrained,
        NodeFileWrong, NodeMissing, NodeNameTaken, NodeTooOld, NodeUnreachable, NodeWithoutApi, NothingApplied, NothingServed,
        ObservationsDamaged, OperationParked, OutOfReach, OverrideActive, PanicHeld, ParentHasNoDs, ParentNotChecked, ParentSilent,
        ParentsDisagree, PlanNotGreen, PlanStepSlow, PlanWaitsForApproval, PoolDegraded, PoolDown, PoolNotChecked, PoolerMisconfigured,
        PoolerTrouble, PricesUnusable, PrimaryAway, PrimaryBusy, PrimaryCannotCommit, PrimaryLeaving, PrimaryLost, PrimaryRecovering,
        PrimarySlow, ProviderDiffers, PushNotListening, PushTokenMissing, RateLimiting, RecordsBehind, RecordsDamaged, RecordsHidden,
        RegionDown, RegionFull, RegionImpaired, RegionLossNotCovered, RenewalFailing, ReplicationProtection, RestartPending,
        RestartWouldFail, RevisionOnItsWay, RevisionTakenBack, RevocationsOld, RotationUnfinished, RouteMatchesNobody, RuleOverridden,
        SavedSignaturesLost, SecondPrimary, SecretFileWrong, SecretNotUsed, SecretWrong, SharedFate, ShiftHeld, SignalUnknown,
        SignaturesEnd, SignaturesMissing, SignaturesNotFetched, SignaturesNotSaved, SigningFails, SigningStopped, SlotIdle, SnapshotOld,
        SolverFailed, StandbyRefusesClients, StateDamaged, StateLost, StateNotSaved, StatusNotListening, StatusRequestWrong,
        StatusTokenWrong, SteppedBack, StoreAcceptsUsers, StoreAlienObjects, StoreAway, StoreFull, StoreIgnoresRevocations, StoreLarge,
        StoreMemberAway, StoreMemberSlow, StoreMemberUnreachable, StoreNotWritable, StoreRefused, TailKept, TimeoutTooShort, TracesFailing,
        TrialNotPossible, TwoPrimaries, UndoHeld, UndoUnavailable, UpdateRefused, UpgradeFailed, UsersHaveNoRoom, VantageMissing,
        VantageQuorumLost, VantageUnfit, VantagesDisagree, VerdictsDamaged, WaitsToBegin, WritesLost, WritesWait, ZoneBehind, ZoneExpired,
        ZoneFileWrong, ZoneHasNoKeys, ZoneKeysDiffer, ZoneKeysMended, ZoneKeysNotSaved, ZoneKeysUnusable, ZoneKeysWait, ZoneNotSaved,
        ZoneNotTransferred, ZoneRefreshFailed, ZoneSecondaryLags, ZoneSerial, ZoneSerialWentBack, ZoneShrunk, ZoneSigned, ZoneStaysSigned,
        ZoneTransfersStale]
    Problem:
      type: object
      required: [name, title, because_of, severity, subject, since, detail, hint, nodes]
      properties:
        name: {$ref: "#/components/schemas/ProblemName"}
        title: {type: string, description: "a few plain words, such as: eu-west is out"}
        because_of: {type: [object, "null"], required: [name, subject], description: "the listed problem that causes this one, and that has no cause itself", properties: {name: {$ref: "#/components/schemas/ProblemName"}, subject: {type: string}}}
        host: {type: string, description: "only in the overview: a host that is down, removed or drained, and explains the problem"}
        severity: {enum: [critical, warning, note]}
        subject: {type: string, description: "pool/www, region/us-east, endpoint/www/www-us, config, geo, …"}
        since: {$ref: "#/components/schemas/Time"}
        detail: {type: string}
        hint: {type: string, description: what to do next}
        nodes: {type: array, items: {type: string}, description: the nodes that have the problem; none = every node sees it alike}
    Event:
      type: object
      required: [id, time, type, severity, subject, from, to, cause]
      properties:
        id: {type: integer}
        time: {type: string, format: date-time}
        type: {enum: [Started, HealthChanged, Panic, Recovery, Spillover, AdminChanged, OverrideExpired, ConfigReloaded, ConfigReloadFailed, GeoLoaded, GeoFailed, ModeChanged, RegionChanged, GroupChanged, OperationChanged, LeaderChanged, RevisionServed, RolloutChanged, ReachChanged, SigningChanged, KeysChanged]}
        severity: {enum: [info, warning, error]}
        subject: {type: string}
        from: {type: [string, "null"]}
        to: {type: [string, "null"], description: "a health or state; for LeaderChanged a node; for GroupChanged a health, or the new primary"}
        cause: {type: string, description: "evidence, or who and why"}
    Version:
      type: object
      required: [version, api, compiler, libevent]
      properties: {version: {type: string}, api: {type: string}, compiler: {type: string}, libevent: {type: string}}
    Node:
      type: object
      required: [name, region, roles, path, data_dir, cluster_file, dns_listen, dns_threads, geo_databases, api_socket, metrics_listen, log_level, pid, dns, push_listen, exec_dir]
      properties:
        name: {type: string}
        region: {type: string}
        roles: {type: array, items: {type: string}}
        path: {type: string}
        data_dir: {type: string}
        cluster_file: {type: string}
        dns_listen: {type: array, items: {type: string}, description: as bound}
        dns_threads: {type: integer, description: 0 = one per core}
        geo_databases: {type: array, items: {type: string}}
        api_socket: {type: string}
        api_listen: {type: [string, "null"], description: mutual TLS}
        api_certificate: {type: [string, "null"]}
        api_certificate_expires: {$ref: "#/components/schemas/Time"}
        metrics_listen: {type: [string, "null"], description: as bound}
        ui_actions: {type: boolean}
        log_level: {enum: [error, warn, info, debug]}
        pid: {type: integer}
        dns:
          type: object
          description: how DNS is answered
          required: [tls_listen, tls_certificate, tls_certificate_expires, cookies, cookie_secret, nsid, chaos_version, chaos_hostname, rate_limit_responses_per_s, rate_limit_slip, rate_limit_exempt, proxy, tcp_clients, tcp_per_client, tcp_idle_seconds]
          properties: {tls_certificate_expires: {$ref: "#/components/schemas/Time"}}
        push_listen: {type: [string, "null"]}
        status_listen: {type: [string, "null"]}
        status_agent_listen: {type: [string, "null"]}
        exec_dir: {type: [string, "null"]}
    ClusterNode:
      type: object
      required: [name, region, state, mode, admin, vantage, vantage_why, view, intent, build, api, started, seen_by, unseen_by, unheard, problems]
      properties:
        name: {type: string}
        region: {type: string}
        state: {type: string}
        mode: {type: string}
        admin: {$ref: "#/components/schemas/Admin"}
        vantage: {type: boolean}
        vantage_why: {type: [string, "null"], description: why the node has no vote}
        view: {type: integer}
        intent: {type: integer}
        build: {type: string}
        level: {type: integer, description: "rises by one with each release, and is 4 for 0.4.0; missing if the responding node does not know it"}
        features: {type: array, items: {type: string}, description: "the same names for every node from 0.3.0 on; use `level`"}
        api: {type: [string, "null"]}
        started: {$ref: "#/components/schemas/Time"}
        seen_by: {type: [array, "null"], items: {type: string}, description: the other nodes that can reach it; null if that cannot be checked (no api.listen on either node)}
        unseen_by: {type: [array, "null"], items: {type: string}, description: the other nodes that cannot reach it}
        unheard: {type: [array, "null"], items: {type: string}, description: the nodes from which the responding node has no report}
        problems: {type: [object, "null"], required: [critical, warning], description: "the node's own problems, as it reports them; null = it is missing", properties: {critical: {type: integer}, warning: {type: integer}}}
    CertificateExpiry:
      type: object
      required: [kind, holder, use, expires, why]
      properties:
        kind: {enum: [ca, node, etcd, agent, database]}
        holder: {type: string, description: "a node, the URL of a member of etcd, or GROUP/MEMBER"}
        use: {type: [string, "null"], description: "such as api.tls; null stands for all certificates of the holder"}
        expires: {$ref: "#/components/schemas/Time", description: "of a CA, the earliest expiry in its chain"}
        why: {type: [string, "null"], description: why the expiry is not known}
    SecretKeyId:
      type: object
      required: [node, id, keyless]
      properties:
        node: {type: string}
        id: {type: [string, "null"], description: "the first 8 hex digits of the key's SHA-256; empty if the file cannot be read, and null without secret_key"}
        keyless: {type: boolean, description: the node is configured to hold no DNSSEC keys}
        old_secrets: {type: integer, description: "how many stored secrets still need a key that is being replaced"}
    Delegation:
      type: object
      required: [zone, state, why, parent, was_delegated, checking, age_seconds, records, servers]
      properties:
        zone: {type: string}
        state: {enum: [matches, partial, wrong, elsewhere, not_delegated, unknown, not_checked], description: "how the parent's NS records and glue compare with the zone's; not_checked means that the node has no dns.parent_check"}
        why: {type: [string, "null"]}
        parent: {type: [string, "null"]}
        was_delegated: {type: boolean, description: "since this node started, the parent has named one of the zone's servers"}
        checking: {type: boolean, description: a check is waiting or running}
        age_seconds: {type: [number, "null"], description: of the last check that the parent answered}
        records: {type: array, description: the NS records and glue that the parent needs, items: {type: string}}
        servers: {type: array, description: "the zone's name servers, which are asked once the parent names one of them", items: {type: object, required: [server, error, tcp_error], properties: {server: {type: string}, error: {type: [string, "null"], description: why it gave no authoritative answer over UDP}, tcp_error: {type: [string, "null"], description: "why it gave none over TCP, although it did over UDP"}}}}
    PeerSelf:
      type: object
      required: [node, region, mode, view, intent, serving, now, sees, problems]
      properties:
        node: {type: string}
        region: {type: string}
        mode: {type: string, description: the node's mode in the cluster; standalone without a cluster}
        view: {type: integer, description: the revision of its answers}
        intent: {type: integer, description: the revision of the configuration; 0 = from a file}
        serving: {type: boolean, description: whether it answers DNS}
        now: {type: integer, description: its time of day in milliseconds since 1970}
        sees: {type: array, items: {type: string}, description: names of the nodes that answered it}
        signatures: {type: object, description: "only for a node that signs: its zones that lack no signature, the sum of their keys' steps, and whole days until the first signature expires (at most 5)", properties: {zones: {type: integer}, steps: {type: integer}, days: {type: integer}}}
        writers: {type: object, description: "the epoch and the primary (member) of up to 100 database clusters, by name; only while this node reaches etcd and another does not"}
        alerts: {type: object, description: which receivers have been notified of what; only while this node or another cannot reach etcd}
        users:
          type: object
          description: "the queries that the node gets, for /traffic/users of the other nodes; absent before its first configuration"
          required: [run, age_ms, questions, failed, regions, window_seconds, thinned, askers]
          properties:
            run: {type: integer, description: changes with each start}
            age_ms: {type: integer, description: the age of that run}
            questions: {type: integer, description: the queries for its zones in that run}
            failed: {type: integer, description: those of the queries that got SERVFAIL}
            regions: {type: string, description: "a hash of the names of all regions, which askers refers to by number"}
            window_seconds: {type: number}
            thinned: {type: boolean, description: "the rare entries of askers are sampled, so that some stand for the others"}
            askers: {type: array, maxItems: 128, items: {type: string}, description: "queries in the window, policy or database cluster, kind of record, regions in order"}
        problems: {type: object, required: [critical, warning, worst], description: "the node's own problems: their number, and the first of each of at most six names", properties: {critical: {type: integer}, warning: {type: integer}, worst: {type: array, items: {type: object, required: [name, severity, subject, since, detail, hint, count]}}}}
    Alert:
      type: object
      required: [id, state, name, subject, severity, title, detail, hint, nodes, since, ended, acknowledged, because_of, told]
      properties:
        id: {type: string, description: "derived from name, subject and severity"}
        state: {type: string, enum: [firing, acknowledged, silenced, resolved]}
        name: {type: string, description: the problem's name}
        subject: {type: string, description: "for an alert storm: the subject of its first problem, then 'and others'"}
        severity: {type: string, enum: [critical, warning, note]}
        title: {type: string}
        detail: {type: string}
        hint: {type: string}
        nodes: {type: [string, "null"], description: "the nodes that have the problem, separated by commas; null = all nodes"}
        since: {$ref: "#/components/schemas/Time"}
        ended: {$ref: "#/components/schemas/Time"}
        acknowledged: {type: [object, "null"], required: [who, reason, time], properties: {who: {type: string}, reason: {type: [string, "null"]}, time: {$ref: "#/components/schemas/Time"}}}
        because_of: {type: [string, "null"], description: the id of the alert that causes this one}
        told: {type: array, description: the receivers that have accepted the alert, items: {type: string}}
    Silence:
      type: object
      required: [name, subject, until, who, reason]
      properties: {name: {type: string}, subject: {type: string}, until: {$ref: "#/components/schemas/Time"}, who: {type: string}, reason: {type: [string, "null"]}}
    Alerts:
      type: object
      required: [active, alerts, silences, receivers]
      properties:
        active: {type: boolean, description: "false without receivers, and while alerts are waiting"}
        waiting: {type: boolean, description: "true after an upgrade from a release that ignored the section, until the next apply or reload"}
        alerts: {type: array, description: resolved alerts stay for an hour, items: {$ref: "#/components/schemas/Alert"}}
        silences: {type: array, items: {$ref: "#/components/schemas/Silence"}}
        receivers: {type: array, description: as this node reaches them, items: {type: object, required: [name, format, lacks, last_taken, error], properties: {name: {type: string}, format: {type: string, enum: [json, pagerduty, slack, alertmanager, command]}, lacks: {type: integer, description: "alerts that the receiver should have, but has not got from any node"}, last_taken: {$ref: "#/components/schemas/Time"}, last_arrived: {$ref: "#/components/schemas/Time", description: "when it last accepted a message from any node, to within an hour"}, error: {type: [string, "null"]}}}}
    AlertChange:
      type: object
      required: [dry_run, saved, alerts]
      properties:
        dry_run: {type: boolean}
        saved: {type: boolean, description: "false: the change applies, and is saved and audited when etcd is back"}
        silence: {$ref: "#/components/schemas/Silence"}
        alerts: {type: array, description: the alerts that the change concerns now, items: {$ref: "#/components/schemas/Alert"}}
    AlertTest:
      type: object
      required: [dry_run, node, receivers]
      properties:
        dry_run: {type: boolean}
        node: {type: string}
        receivers: {type: array, items: {type: object, required: [name], properties: {name: {type: string}, taken: {type: boolean}, error: {type: [string, "null"]}}}}
    Peer:
      type: object
      required: [name, region, api, listed, up, answered_seconds_ago, latency_seconds, failures, error, mode, view, intent, serving, clock_ahead_seconds, seen_by]
      properties:
        name: {type: string}
        region: {type: string}
        api: {type: string, description: "HOST:PORT"}
        listed: {type: boolean, description: whether etcd has an entry for the node}
        up: {type: boolean, description: whether it answered the last time it was asked}
        answered_seconds_ago: {type: [number, "null"], description: null = never}
        latency_seconds: {type: number}
        failures: {type: integer, description: the failed requests since its last answer}
        error: {type: [string, "null"]}
        mode: {type: [string, "null"]}
        view: {type: integer}
        intent: {type: integer}
        serving: {type: boolean}
        clock_ahead_seconds: {type: [number, "null"], description: how far its clock is ahead of that of the responding node}
        seen_by: {type: array, items: {type: string}, description: names of the nodes that it answered}
    Admin:
      type: object
      required: [state, owner, reason, since, until, over_s]
      properties: {state: {type: string, description: "auto = no override, up, down, drain; shift 50 %, on, off, paused; for a drill: drill 100 %, pretended loss, pretended errors"}, overridden_rules: {type: string, description: "the safety rules that the override may break, separated by commas"}, emergency: {const: true, description: only for an emergency override}, owner: {type: [string, "null"]}, reason: {type: [string, "null"]}, since: {$ref: "#/components/schemas/Time"}, until: {$ref: "#/components/schemas/Time"}, over_s: {type: [integer, "null"]}}
    Shift:
      allOf: [{$ref: "#/components/schemas/Admin"}]
      required: [moved, steps, done, pause_s, held, held_why, next]
      properties: {moved: {type: number, minimum: 0, maximum: 1, description: the share of the region's users who have been moved}, steps: {type: array, items: {type: integer}}, done: {type: integer, description: steps taken}, pause_s: {type: number}, held: {type: boolean}, held_why: {type: [string, "null"]}, next: {$ref: "#/components/schemas/Time", description: when the next step is due}}
    Fates:
      type: object
      description: "`gtmctl fate --file` produces the same, without what only a running cluster knows."
      required: [verdict, counts, stated, running, fates, left_out, doubts]
      properties:
        verdict: {enum: [takes, unknown, accepted, survives], description: "takes: the loss of some failure domain is not survived; unknown: one of the doubts is a warning"}
        counts: {type: object, description: the number of failure domains with each verdict, required: [takes, accepted, unknown, survives], properties: {takes: {type: integer}, accepted: {type: integer}, unknown: {type: integer}, survives: {type: integer}}}
        stated: {type: boolean, description: "the configuration has fate, etcd_members or accepted_fates; otherwise gtm gives no warnings about failure domains"}
        running: {type: boolean, description: "the result comes from a running node, not from a file"}
        fates: {type: array, items: {$ref: "#/components/schemas/Fate"}}
        left_out: {type: integer}
        doubts:
          type: array
          items:
            type: object
            required: [kind, level, key, text, mend, regions]
            properties:
              kind: {enum: [unknown, spelling]}
              level: {enum: [warning, accepted, note]}
              key: {type: [string, "null"], description: "null: the entry is about etcd, nodes or loads"}
              text: {type: string}
              mend: {type: string}
              regions: {type: array, items: {type: string}}
    Fate:
      type: object
      required: [names, regions, verdict, reason, takes]
      properties:
        names: {type: array, items: {type: string}, description: KEY=VALUE; all of these failure domains have the same regions}
        regions: {type: array, items: {type: string}}
        verdict: {enum: [takes, accepted, unknown, survives]}
        reason: {type: [string, "null"], description: from accepted_fates}
        takes:
          type: array
          items:
            type: object
            required: [kind, level, text, mend, now, count, line, subjects]
            properties:
              kind: {enum: [everything, etcd, vantages, controllers, name_servers, copies, writes, voters, targets, quorum, policy, pool, room]}
              level: {enum: [warning, accepted, note]}
              text: {type: string, description: what the loss takes down}
              mend: {type: string}
              now: {type: boolean, description: "the finding depends on where nodes, primaries or loads are now"}
              count: {type: integer, description: "the number of database clusters, policies or pools; otherwise 1"}
              line: {type: integer, description: the line in cluster.yaml}
              subjects: {type: array, items: {type: string}, description: the first five of them}
    Capacity:
      type: object
      description: "Unknown values are null. `gtmctl capacity --file` produces the same."
      required: [fit, text, next, at, survive, losses, services, left_out]
      properties:
        fit: {enum: [fits, short, unknown]}
        text: {type: string, description: the answer in a sentence}
        next: {type: array, items: {type: string}}
        at: {type: [string, "null"]}
        survive: {enum: [any_region, none]}
        losses: {type: object, required: [fits, short, unknown], properties: {fits: {type: integer, minimum: 0}, short: {type: integer, minimum: 0}, unknown: {type: integer, minimum: 0}}}
        services: {type: array, description: "the worst first; none is added after 2,000 sites", items: {$ref: "#/components/schemas/CapacityService"}}
        left_out: {type: integer, minimum: 0}
    CapacityPromise:
      type: object
      description: Unknown values are null. A month is 730 hours.
      required: [at, survive, hot_share, services, left_out, text, receipts]
      properties:
        at: {type: [string, "null"]}
        survive: {enum: [any_region, none]}
        hot_share: {type: number}
        left_out: {type: integer, minimum: 0}
        text: {type: string}
        receipts: {type: array, description: "the results of past losses, newest first; at most 50", items: {$ref: "#/components/schemas/Receipt"}}
        services:
          type: array
          items:
            type: object
            required: [peak_at, pool, pools, unit, currency, fleets, in_force, promises, unknown, text]
            properties:
              peak_at: {type: [string, "null"]}
              pool: {type: string}
              pools: {type: array, items: {type: string}}
              unit: {enum: [requests_per_s, endpoints, replicas]}
              currency: {type: [string, "null"]}
              fleets: {type: array, items: {type: string}}
              in_force: {enum: [none, 5m, 2m, at_once]}
              series: {type: [object, "null"], description: "only from gtmctl with a time series as its load file: per_month of the active recovery objective, hours, step_hours"}
              promises: {type: array, description: all four recovery objectives; none while something is unknown, items: {$ref: "#/components/schemas/Promise"}}
              unknown: {type: [string, "null"], description: "what is missing, and how to provide it"}
              text: {type: string}
    Promise:
      type: object
      required: [promise, title, in_force, seconds, config, command, fit, forbidden, chance, hot, warm, burst, more_replicas, per_month, warm_per_month_up_to, more_per_month, shown, measured_seconds, text, regions]
      properties:
        promise: {enum: [none, 5m, 2m, at_once], description: "5m uses burst capacity and 2m uses warm capacity, whatever times capacity.tiers gives them"}
        title: {type: string}
        in_force: {type: boolean}
        seconds: {type: [number, "null"], minimum: 0}
        config: {type: string, description: the line of configuration that selects this objective}
        command: {type: [string, "null"], description: the command that must be run as well}
        fit: {enum: [fits, short, unknown, null]}
        forbidden: {type: [string, "null"], description: the maximums that prevent this objective; its figures assume that they are raised}
        chance: {type: boolean}
        hot: {type: integer, minimum: 0}
        warm: {type: integer, minimum: 0}
        burst: {type: integer, minimum: 0}
        more_replicas: {type: integer, description: "the additional running replicas, compared with the objective none"}
        per_month: {type: [number, "null"], minimum: 0, description: the monthly cost of what is running}
        warm_per_month_up_to: {type: [number, "null"], minimum: 0, description: "the additional cost, if warm capacity costs as much as running capacity"}
        more_per_month: {type: [number, "null"]}
        shown: {enum: [kept, never, too_slow, failing, broken, null], description: "whether measured starts support the objective; for at_once, whether the last result does"}
        measured_seconds: {type: [number, "null"], minimum: 0, description: "the 90th percentile of the slowest region"}
        text: {type: string}
        regions:
          type: array
          items:
            type: object
            required: [pool, region, fleet, hot, warm, burst, needed, ceiling, per_month, measured_seconds, starts]
            properties: {pool: {type: string}, region: {type: string}, fleet: {type: string}, hot: {type: integer, minimum: 0}, warm: {type: integer, minimum: 0}, burst: {type: integer, minimum: 0}, needed: {type: integer, minimum: 0}, ceiling: {type: [number, "null"], minimum: 0}, per_month: {type: [number, "null"], minimum: 0}, measured_seconds: {type: [number, "null"], minimum: 0}, starts: {type: integer, minimum: 0}}
    Receipt:
      type: object
      required: [id, kind, region, pool, promised, began, ended, verdict, unwatched_seconds, kept, by, text]
      properties:
        id: {type: string}
        kind: {enum: [loss, evacuation, drill]}
        region: {type: string}
        pool: {type: string}
        began: {type: string}
        ended: {type: [string, "null"]}
        verdict: {enum: [open, kept, broken, not_promised, unknown]}
        unwatched_seconds: {type: number, minimum: 0}
        promised: {type: object, required: [survive, fit, fullest, utilisation, room, seconds], properties: {survive: {type: boolean}, fit: {enum: [fits, short, unknown]}, fullest: {type: [string, "null"]}, utilisation: {type: [number, "null"], minimum: 0}, room: {enum: [hot, warm, burst, null]}, seconds: {type: [number, "null"], minimum: 0}}}
        kept: {type: object, required: [fullest, utilisation, over_seconds, room_seconds, turned_away], properties: {fullest: {type: [string, "null"]}, utilisation: {type: [number, "null"], minimum: 0}, over_seconds: {type: [number, "null"], minimum: 0}, room_seconds: {type: [number, "null"], minimum: 0}, turned_away: {type: [number, "null"], minimum: 0}}}
        by: {type: object, description: the measured value minus the objective, required: [utilisation, seconds], properties: {utilisation: {type: [number, "null"]}, seconds: {type: [number, "null"]}}}
        text: {type: string}
    CapacityService:
      type: object
      description: "Pools between which users can move."
      required: [pool, pools, unit, fit, peak_at, sites, losses]
      properties:
        pool: {type: string}
        pools: {type: array, items: {type: string}}
        unit: {enum: [requests_per_s, endpoints, replicas], description: the unit of loads and capacities; the last two are used where only utilisation is reported}
        fit: {enum: [fits, short, unknown]}
        peak_at: {type: [string, "null"], description: "the time of the peak, for a time series in a load file"}
        sites: {type: array, items: {$ref: "#/components/schemas/CapacitySite"}}
        losses: {type: array, items: {$ref: "#/components/schemas/CapacityLoss"}}
    CapacitySite:
      type: object
      description: "The endpoints of one pool in one region."
      required: [pool, region, serves, demand, demand_is, load, utilisation, capacity, capacity_from, seen_up_to, text, units, units_are, shed, fleet, next]
      properties:
        pool: {type: string}
        region: {type: string}
        serves: {type: boolean}
        demand: {type: [number, "null"], minimum: 0, description: the load of the site's own users}
        demand_is: {enum: [measured, remembered, stale, silent, none]}
        load: {type: [number, "null"], minimum: 0, description: "what it serves now"}
        utilisation: {type: [number, "null"], minimum: 0}
        capacity: {type: object, required: [hot, warm, burst], properties: {hot: {type: [number, "null"], minimum: 0}, warm: {type: [number, "null"], minimum: 0}, burst: {type: [number, "null"], minimum: 0}}}
        capacity_from: {enum: [unknown, configured, learned, alike, signal]}
        seen_up_to: {type: [number, "null"], minimum: 0, description: the highest utilisation from which the capacity was learned}
        text: {type: string}
        units: {type: [number, "null"], minimum: 0}
        units_are: {enum: [endpoints, replicas]}
        shed: {type: [number, "null"], minimum: 0}
        fleet: {oneOf: [{type: "null"}, {$ref: "#/components/schemas/CapacityFleet"}]}
        next: {type: [string, "null"], description: what to do to make an unknown figure known}
    CapacityFleet:
      type: object
      description: "In replicas."
      required: [name, mode, ready, floor, needed, ceiling, ceiling_too_low, text]
      properties:
        name: {type: string}
        mode: {type: string}
        ready: {type: [number, "null"], minimum: 0}
        floor: {type: [number, "null"], minimum: 0}
        needed: {type: [number, "null"], minimum: 0}
        ceiling: {type: [number, "null"], minimum: 0}
        ceiling_too_low: {type: boolean}
        text: {type: string}
    CapacityLoss:
      type: object
      description: "Unsplit means without rebalancing: each user goes to their next region."
      required: [region, peak_at, fit, text, demand, fullest, rooms, utilisation_unsplit, turned_away, transfer, fits_up_to, fits_up_to_unsplit, way_out, to, to_left_out]
      properties:
        region: {type: string}
        peak_at: {type: [string, "null"], description: "the time of the peak, for a time series in a load file"}
        fit: {enum: [fits, short, unknown], description: with hot or warm capacity}
        text: {type: string}
        demand: {type: [number, "null"], minimum: 0}
        fullest: {type: [string, "null"]}
        rooms: {type: object, required: [hot, warm, burst], properties: {hot: {$ref: "#/components/schemas/CapacityRoom"}, warm: {$ref: "#/components/schemas/CapacityRoom"}, burst: {$ref: "#/components/schemas/CapacityRoom"}}}
        utilisation_unsplit: {type: [number, "null"], minimum: 0, description: the utilisation of the busiest region}
        turned_away: {type: [number, "null"], minimum: 0, description: the load that capacity.shed turns away}
        transfer: {type: [object, "null"], description: the data transfer for the users whom another region then serves, required: [per_hour, currency], properties: {per_hour: {type: number, minimum: 0}, currency: {type: string}}}
        fits_up_to: {type: [number, "null"], minimum: 0, description: "only where the fit is unknown: the loss would fit if all regions were equally utilised, and no more than this"}
        fits_up_to_unsplit: {type: [number, "null"], minimum: 0}
        way_out: {type: [string, "null"]}
        to: {type: array, description: "at most 12", items: {$ref: "#/components/schemas/CapacityTarget"}}
        to_left_out: {type: integer, minimum: 0}
    CapacityRoom:
      type: object
      required: [fit, utilisation, missing]
      properties:
        fit: {enum: [fits, short, unknown]}
        utilisation: {type: [number, "null"], minimum: 0, description: the utilisation of the busiest region}
        missing: {type: [number, "null"], minimum: 0}
    CapacityTarget:
      type: object
      description: "Shares are of the lost region's users; loads assume hot capacity, and that nobody is turned away."
      required: [pool, region, share_unsplit, load_unsplit, utilisation_unsplit, share, load, utilisation]
      properties:
        pool: {type: string}
        region: {type: string}
        share_unsplit: {type: [number, "null"], minimum: 0}
        load_unsplit: {type: [number, "null"], minimum: 0}
        utilisation_unsplit: {type: [number, "null"], minimum: 0}
        share: {type: [number, "null"], minimum: 0}
        load: {type: [number, "null"], minimum: 0}
        utilisation: {type: [number, "null"], minimum: 0}
    CapacitySimulation:
      type: object
      required: [fit, text, lose, from, at, services, left_out]
      properties:
        fit: {enum: [fits, short, unknown]}
        text: {type: string}
        lose: {type: array, items: {type: string}}
        from: {enum: [now, normal]}
        at: {type: [string, "null"]}
        services: {type: array, description: "the worst first; none is added after 500 sites", items: {$ref: "#/components/schemas/CapacityRun"}}
        left_out: {type: integer, minimum: 0}
    CapacityRun:
      type: object
      required: [pool, pools, unit, fit, text, peak_at, detection_seconds, ttl_seconds, over_seconds, requests, stages]
      properties:
        pool: {type: string}
        pools: {type: array, items: {type: string}}
        unit: {enum: [requests_per_s, endpoints, replicas], description: the unit of loads and capacities; the last two are used where only utilisation is reported}
        fit: {enum: [fits, short, unknown]}
        text: {type: string}
        peak_at: {type: [string, "null"], description: "the time of the peak, for a time series in a load file"}
        detection_seconds: {type: [number, "null"], minimum: 0, description: "null without a monitor"}
        ttl_seconds: {type: number, minimum: 0}
        over_seconds: {type: [number, "null"], minimum: 0, description: "how long a region is above 100 %"}
        requests: {type: object, required: [unreached, overload, turned_away], properties: {unreached: {type: [number, "null"], minimum: 0}, overload: {type: [number, "null"], minimum: 0}, turned_away: {type: [number, "null"], minimum: 0}}}
        stages: {type: array, description: "none where it is unknown", items: {$ref: "#/components/schemas/CapacityStage"}}
    CapacityStage:
      type: object
      required: [after_seconds, stage, room, added, fullest, utilisation, unreached, overload, turned_away, sites]
      properties:
        after_seconds: {type: number, minimum: 0}
        stage: {enum: [lost, detected, followed, warm, burst, minute, settled]}
        room: {enum: [hot, warm, burst]}
        added: {type: [number, "null"], minimum: 0, description: "capacity beyond the hot one"}
        fullest: {type: [string, "null"]}
        utilisation: {type: [number, "null"], minimum: 0}
        unreached: {type: [number, "null"], minimum: 0, description: the load that is not sent to any serving region}
        overload: {type: [number, "null"], minimum: 0, description: the load above the capacity of the serving regions}
        turned_away: {type: [number, "null"], minimum: 0}
        sites: {type: array, items: {$ref: "#/components/schemas/CapacityStageSite"}}
    CapacityStageSite:
      type: object
      required: [pool, region, serves, own, came, room, short, utilisation]
      properties:
        pool: {type: string}
        region: {type: string}
        serves: {type: boolean}
        own: {type: [number, "null"], minimum: 0}
        came: {type: [number, "null"], minimum: 0}
        room: {type: [number, "null"], minimum: 0}
        short: {type: [number, "null"], minimum: 0}
        utilisation: {type: [number, "null"], minimum: 0}
    Flow:
      type: object
      required: [from, to, share, why]
      properties:
        from: {type: string, description: where the users would be if all regions served}
        to: {type: string}
        share: {type: number, minimum: 0, maximum: 1, description: the share of all users}
        why: {enum: [down, drained, shifted, full, recovering, other], description: "drained: by any override that takes endpoints out; other: degraded endpoints weigh less"}
    Users:
      type: object
      description: "Users are measured as DNS queries for dynamic names, on all nodes that are counted."
      required: [questions_per_s, window_seconds, nodes_counted, nodes_total, nowhere, answered]
      properties:
        questions_per_s: {type: number, minimum: 0}
        window_seconds: {type: number, minimum: 0, description: "about 10; with few queries, as long as 200 queries took, at most 600"}
        nodes_counted: {type: integer, minimum: 1, description: "this node and those that it hears; not a node that is lost, or has other regions"}
        nodes_total: {type: integer, minimum: 1, description: including the nodes that were lost in the last five minutes}
        nowhere: {type: [number, "null"], minimum: 0, maximum: 1, description: the share of users who get SERVFAIL from a policy or a database cluster now; with the regions' users it sums to 1. null = no queries yet}
        answered:
          type: object
          required: [share, questions, since]
          properties:
            share: {type: [number, "null"], minimum: 0, maximum: 1, description: the share of well-formed queries for any name in gtm's zones that got no SERVFAIL; rate-limited queries are not counted}
            questions: {type: integer, minimum: 0}
            since: {allOf: [{$ref: "#/components/schemas/Time"}], description: "the start of the responding node, or 23 to 24 hours ago"}
        choices:
          type: array
          description: the largest 1,000, the largest first
          items:
            type: object
            required: [first, second, share]
            properties:
              first: {type: string}
              second: {type: [string, "null"], description: "where the users go if the first region is lost while all others serve. null: there is no other region, the name belongs to a database cluster, or a policy spreads the users over more than 32 regions"}
              share: {type: number, minimum: 0, maximum: 1}
    Name:
      type: object
      required: [name, zone, types, policy, steer, group, role, all_down, ttl_seconds, state, why, questions_per_s, users]
      properties:
        name: {type: string, description: "with its zone, without the final dot"}
        zone: {type: string}
        types: {type: array, items: {enum: [A, AAAA, CNAME, SRV, HTTPS, SVCB]}}
        policy: {type: [string, "null"], description: "for an alias, this field and the following are those of its target"}
        steer: {type: [string, "null"]}
        group: {type: [string, "null"]}
        role: {enum: [writer, reader, null]}
        all_down: {enum: [fail_open, last_good, fail_closed, backup, null]}
        ttl_seconds: {type: integer}
        state: {enum: [served, degraded, unserved], description: "unserved: users get no address, or only dead ones; degraded: an endpoint behind the name is unhealthy, or one address family is unserved"}
        why: {type: [string, "null"]}
        questions_per_s: {type: [number, "null"], minimum: 0, description: "the queries of the name's policy, or of its database cluster and role; null = not known"}
        shared: {type: integer, minimum: 2, description: the names that share these figures; absent when the figures are this name's own}
        users:
          type: [array, "null"]
          description: "the largest 32, the largest first; null = no queries yet"
          items: {type: object, required: [region, share], properties: {region: {type: string}, share: {type: number, minimum: 0, maximum: 1}}}
    NameCounts:
      type: object
      required: [total, degraded, unserved, unserved_writers, hurt]
      properties: {total: {type: integer}, degraded: {type: integer}, unserved: {type: integer}, partly_unserved: {type: integer, description: "how many of the degraded names fail some users, such as all on IPv4"}, unserved_writers: {type: integer, description: how many of these are the names of a database cluster's primary}, hurt: {type: array, maxItems: 5, items: {type: string}, description: the first unserved names; names of primaries only if no other name is unserved}}
    RegionUsers:
      type: object
      required: [users, users_before, load, measured]
      properties:
        users: {type: [number, "null"], minimum: 0, maximum: 1, description: the share of all users who are sent there now; null = no queries yet}
        users_before: {type: [number, "null"], minimum: 0, maximum: 1, description: "the share of users whose first choice the region is, who would be sent there if all regions served and no override applied"}
        load:
          type: object
          description: the load of the endpoints that have recently reported to the responding node; null = none has
          required: [requests_per_s, utilisation]
          properties: {requests_per_s: {type: [number, "null"], description: their sum}, utilisation: {type: [number, "null"], description: "their mean, of those that serve if any does; 1 = full"}}
        measured:
          type: [object, "null"]
          description: "the requests that the region serves, also when it is drained, from the signals of capacity.load and from load reports to the responding node; null = the region has no such source"
          required: [requests_per_s, at_least, in_progress, age_seconds, missing, unmeasured, why]
          properties:
            requests_per_s: {type: [number, "null"], description: "null = unknown, because a source is missing or an endpoint is unmeasured"}
            at_least: {type: number, description: the requests per second of the sources that have a fresh figure}
            in_progress: {type: number, description: "requests that have not ended in HAProxy, plus the open connections in load reports"}
            age_seconds: {type: [number, "null"], description: how long ago the oldest of these measurements began; null = there is none}
            missing: {type: integer, description: the sources that have no fresh figure}
            unmeasured: {type: integer, description: the endpoints that no source covers}
            why: {type: [string, "null"], description: "why requests_per_s is unknown, or that in_progress includes requests from before a reload of HAProxy"}
    Traffic:
      allOf: [{$ref: "#/components/schemas/Region"}]
      required: [shift]
      properties: {shift: {anyOf: [{$ref: "#/components/schemas/Shift"}, {type: "null"}]}}
    Override:
      allOf: [{$ref: "#/components/schemas/Admin"}]
      required: [key]
      properties: {key: {type: string, description: "endpoint/POOL/NAME, pool/POOL, region/REGION, shift/REGION, node/NODE, switch/NAME, automation"}}
    Automation:
      allOf: [{$ref: "#/components/schemas/Admin"}]
      required: [holds]
      properties: {holds: {type: [string, "null"], description: what is held back in the meantime}}
    Rule:
      type: object
      required: [name, kind, when, wants, default, switch, position]
      properties: {name: {type: string}, kind: {enum: [answers_left, regions_out, capacity_left, gate, cooldown, assertion, groups_moving, auto_failovers, store_steady, plan_green]}, when: {enum: [always, planned, unapproved]}, people: {enum: [1, 2], description: how many people it takes to bypass the rule}, wants: {type: string, description: "what the rule requires, such as: min 1, max 1, switch change-freeze off, time 60 s, 2 of a, b, c on"}, now: {type: [string, "null"], description: "the positions of the rule's switches: on, off"}, switches: {type: object, additionalProperties: {enum: ["on", "off"]}}, default: {type: boolean, description: "the rule is a default rule, and not from the file"}, switch: {type: [string, "null"]}, position: {enum: ["on", "off", null]}}
    Verdict:
      type: object
      required: [name, kind, state, text]
      properties: {name: {type: string}, kind: {type: string}, state: {enum: [ok, warned, overridden, blocked]}, text: {type: string, description: "the result with its numbers, and how to proceed"}}
    Pool:
      type: object
      required: [name, health, admin, monitors, endpoints_total, endpoints_serving, serving_ipv4, serving_ipv6, unwell, since, panic, sheds]
      properties:
        name: {type: string}
        health: {$ref: "#/components/schemas/HealthWord"}
        admin: {$ref: "#/components/schemas/Admin"}
        monitors: {type: array, items: {type: string}}
        endpoints_total: {type: integer}
        endpoints_serving: {type: integer}
        serving_ipv4: {type: integer}
        serving_ipv6: {type: integer}
        unwell: {type: integer, description: "endpoints that /health/votes?only=unwell lists"}
        since: {$ref: "#/components/schemas/Time"}
        panic: {type: boolean, description: "the pool is in a panic, so wrong responses do not take endpoints out now"}
        sheds: {type: array, description: "regions that send a share of their users to the next one, because they are full, shifted or diverted", items: {type: object, required: [region, share], properties: {region: {type: string}, share: {type: number, minimum: 0, maximum: 1}}}}
        endpoints: {type: array, items: {$ref: "#/components/schemas/Endpoint"}}
    Endpoint:
      type: object
      required: [pool, name, region, weight, capacity_requests_per_s, health, admin, effective_admin, serves, loads, utilisation, addresses]
      properties:
        pool: {type: string}
        name: {type: string}
        region: {type: string}
        weight: {type: integer}
        capacity_requests_per_s: {type: [number, "null"]}
        health: {$ref: "#/components/schemas/HealthWord", description: degraded when one family is down and the other is not}
        admin: {$ref: "#/components/schemas/Admin"}
        effective_admin: {enum: [auto, up, down, drain, drill], description: "the combined override of the endpoint, its pool and its region; drill: a drill has moved its users away"}
        loads: {type: object, description: "the load that the endpoint has reported: load, connections, latency_ms, requests_per_s, errors", additionalProperties: {type: object, required: [value, age_seconds], properties: {value: {type: number}, age_seconds: {type: number}}}}
        utilisation: {type: [number, "null"], description: "1 = full, as the endpoint reports it; null = no recent report"}
        serves: {type: boolean, description: at least one of its addresses may get users}
        resolved:
          type: object
          description: "only with `resolve` or `discover`: what was looked up. `addresses` then has one entry for each family, with the name as its address"
          required: [name, by, addresses, errors]
          properties:
            name: {type: string}
            by: {type: [string, "null"], description: the node that looks the name up}
            addresses:
              type: array
              items: {type: object, required: [address, state, answered, since], properties: {address: {type: string}, state: {enum: [new, up, down]}, answered: {type: boolean, description: "answers that choose the endpoint have this address"}, since: {$ref: "#/components/schemas/Time", description: when it joined the endpoint's addresses}}}
            errors:
              type: array
              description: what went wrong in the last lookup of each family
              items: {type: object, required: [family, error, since], properties: {family: {$ref: "#/components/schemas/Family"}, error: {type: string}, since: {$ref: "#/components/schemas/Time"}}}
        addresses:
          type: array
          items:
            type: object
            required: [family, address, health, serves, reason, share, share_reason, since]
            properties: {family: {$ref: "#/components/schemas/Family"}, address: {type: string}, health: {$ref: "#/components/schemas/HealthWord"}, serves: {type: boolean}, reason: {type: string}, share: {type: number, minimum: 0, maximum: 1, description: "the share of its weight: less while it is held back, ramps up or drains"}, share_reason: {type: [string, "null"]}, since: {$ref: "#/components/schemas/Time"}, out_of_reach: {$ref: "#/components/schemas/OutOfReach"}}
    OutOfReach:
      type: array
      description: "local verdicts (health.local_verdicts): the regions that cannot reach the address, and whose users go elsewhere"
      items: {type: object, required: [region, since, evidence], properties: {region: {type: string}, since: {$ref: "#/components/schemas/Time"}, evidence: {type: string}}}
    Emergency:
      type: object
      properties:
        id: {type: string, description: "among a region's overrides, the highest id counts"}
        region: {type: string}
        order: {enum: [drain, auto]}
        owner: {type: string}
        role: {type: string}
        node: {type: string, description: the node at which the override was set}
        reason: {type: [string, "null"]}
        overridden_rules: {type: [string, "null"]}
        given: {$ref: "#/components/schemas/Time"}
        until: {$ref: "#/components/schemas/Time"}
        state: {enum: [in_force, held, overtaken, ended], description: the state on this node}
        why: {type: [string, "null"], description: why the override is held back}
        audited: {type: boolean, description: "the override has its entry in the audit log, as far as this node has seen"}
    EmergencyDrain:
      allOf: [{$ref: "#/components/schemas/Emergency"}]
      required: [region, owner, until, state, why]
      properties: {until: {type: string, format: date-time}}
    AdminChange:
      type: object
      required: [key, pool, endpoint, dry_run, before, after, serving_before, serving_after, rules, blocked_by, warning]
      properties:
        emergency:
          description: "for an emergency override in a cluster; a dry run has only nodes and everywhere, based on the nodes' last answers"
          allOf: [{$ref: "#/components/schemas/Emergency"}]
          required: [nodes, everywhere]
          properties:
            saved: {type: boolean, description: the override is saved on this node's disk}
            everywhere: {type: boolean, description: every node that answers DNS queries or has status endpoints applies the override}
            nodes: {type: array, items: {type: object, required: [name, region, dns, state, why], properties: {name: {type: string}, region: {type: string}, dns: {type: boolean, description: it answers DNS queries or has status endpoints}, state: {type: string, description: "in_force, held, overtaken, ended, by_store, unreached; in a dry run also reached"}, why: {type: [string, "null"]}}}}
        key: {type: string, description: "endpoint/www/www-us, region/eu-west, …"}
        pool: {type: [string, "null"], description: null = the override is not about a pool}
        endpoint: {type: [string, "null"], description: null = the whole pool}
        dry_run: {type: boolean}
        before: {$ref: "#/components/schemas/Admin"}
        after: {$ref: "#/components/schemas/Admin"}
        serving_before: {type: integer, description: "endpoints that get users: of the pool, or of all pools"}
        serving_after: {type: integer, description: "the same number after the change, or when a gradual drain is over"}
        effects: {type: array, description: "the endpoints whose share of their weight (0 to 1) changes; at most 1,000", items: {type: object, required: [endpoint, before, after], properties: {endpoint: {type: string}, before: {type: number}, after: {type: number}}}}
        effects_more: {type: integer, description: further endpoints that change}
        ends_drill: {type: [string, "null"], description: the running drill that this aborts}
        empties_policy: {type: [string, "null"], description: "a policy that names use, and that has no serving endpoint left"}
        empties_region: {type: [string, "null"], description: a region in which a policy that steers by region has no serving endpoint left}
        rules: {type: array, items: {$ref: "#/components/schemas/Verdict"}}
        blocked_by: {type: array, items: {type: string}, description: "dry run: the rules that would refuse"}
        warning: {type: [string, "null"]}
    Health:
      type: object
      required: [pool, endpoint, region, monitor, kind, family, address, port, active, health, admin, since, result, evidence, latency_seconds, checked, consecutive_passes, consecutive_failures, checks_total, checks_failed_total, load, load_error, certificate_expires, shared]
      properties:
        pool: {type: string}
        endpoint: {type: string}
        region: {type: string}
        monitor: {type: string}
        kind: {type: string, description: "the monitor's kind, such as http, tcp, postgresql or mysql"}
        family: {$ref: "#/components/schemas/Family"}
        address: {type: string}
        port: {type: integer}
        active: {type: boolean, description: false = this build cannot make checks of this kind}
        health: {$ref: "#/components/schemas/HealthWord"}
        admin: {$ref: "#/components/schemas/AdminWord"}
        since: {$ref: "#/components/schemas/Time"}
        result: {type: string, description: "class of the last result: none, ok, refused, reset, timeout, status, body, …"}
        evidence: {type: string}
        latency_seconds: {type: [number, "null"]}
        checked: {$ref: "#/components/schemas/Time", description: when the last check ended}
        out_of_reach: {$ref: "#/components/schemas/OutOfReach"}
        consecutive_passes: {type: integer}
        consecutive_failures: {type: integer}
        checks_total: {type: integer}
        checks_failed_total: {type: integer}
        load: {type: [object, "null"], description: "the load that the endpoint last reported: load, connections, latency_ms, requests_per_s, errors", additionalProperties: {type: number}}
        load_error: {type: [string, "null"], description: why its last report could not be read in full}
        certificate_expires: {$ref: "#/components/schemas/Time", description: the expiry of the certificate that was last seen}
        shared: {type: integer, description: further targets that the same probe serves}
    Vantage:
      type: object
      required: [region, nodes, fit, why]
      properties:
        region: {type: string}
        nodes: {type: [integer, "null"], description: "the nodes that are present; null = not known, for example while this node cannot reach etcd"}
        fit: {type: [integer, "null"], description: how many of these have a vote}
        why: {type: [string, "null"], description: "why no node has a vote, or why nothing is known"}
    Votes:
      type: object
      required: [pool, endpoint, region, health, effective_admin, admin, serves, unwell, since, why, checks, verdict, agree, needs, of, votes, history]
      properties:
        pool: {type: string}
        endpoint: {type: string}
        region: {type: string}
        health: {$ref: "#/components/schemas/HealthWord"}
        effective_admin: {$ref: "#/components/schemas/AdminWord"}
        admin: {$ref: "#/components/schemas/Admin", description: "the override that applies to the endpoint: its own, its pool's or its region's, or a shift"}
        serves: {type: boolean}
        unwell: {type: boolean}
        since: {$ref: "#/components/schemas/Time"}
        why: {type: [string, "null"], description: "what the votes do not show: held back after a recovery, draining, a panic, this node's own checks"}
        checks: {type: array, maxItems: 16, items: {type: string}}
        verdict: {type: string, description: "the agreed status of the endpoint's worst check: one that is down, or else the one that the fewest regions see up"}
        agree: {type: [integer, "null"], description: "the regions that agree on that check; null = nothing checks the endpoint, or the votes are not known"}
        needs: {type: [integer, "null"]}
        of: {type: [integer, "null"]}
        votes:
          type: array
          description: "in the order of vantages, the probing regions"
          items:
            type: object
            required: [region, vote, evidence, latency_seconds]
            properties:
              region: {type: string}
              vote: {enum: [up, degraded, down, unknown, silent], description: "silent = no node of the region has a vote"}
              evidence: {type: [string, "null"], description: the details of a check that fails in the region; begins with a node's name when its region outvotes that node}
              latency_seconds: {type: [number, "null"], description: "the moving average of the slowest check that passes. For other regions it exists only for the first 200 endpoints of the configuration, and is accurate to a quarter or 5 ms after a minute"}
        history:
          type: array
          description: "half hours as this node saw them, oldest first; the last ends at history_until. Shares of the time in which its health was known; null = it never was. It has 48 items, or none with without=history"
          maxItems: 48
          items: {type: [object, "null"], required: [down, degraded], properties: {down: {type: number, minimum: 0, maximum: 1}, degraded: {type: number, minimum: 0, maximum: 1}}}
    HealthCheck:
      type: object
      required: [pool, endpoint, started]
      properties: {pool: {type: string}, endpoint: {type: [string, "null"]}, started: {type: integer, description: probes started}}
    DemandForecast:
      type: object
      description: null is unknown
      required: [pool, region, fleet, unit, source, demand, capacity, word, standing, basis, raises_from, text, ahead, error, usual_error, coverage, history_days, growth, ceiling, survive]
      properties:
        pool: {type: string}
        region: {type: string}
        fleet: {type: [string, "null"]}
        unit: {enum: [requests_per_s, endpoints, replicas]}
        source: {type: string, description: '"load reports" or "signal NAME"'}
        demand: {type: [number, "null"]}
        capacity: {type: [number, "null"], description: the capacity that serves now}
        word: {enum: [unknown, stable, prepare, urgent]}
        standing: {enum: [unknown, learns, advises, dropped, raises]}
        basis: {enum: [factors, days, weeks]}
        raises_from: {type: [string, "null"], format: date-time, description: "when the forecast stops being only shown, and starts to raise minimums"}
        text: {type: string}
        ahead: {type: array, items: {type: object, required: [minutes, expected, bound], properties: {minutes: {enum: [5, 30]}, expected: {type: [number, "null"]}, bound: {type: [number, "null"], description: holds 95 times out of 100}}}}
        error: {type: [number, "null"], description: "the error in the last hour, relative to the demand"}
        usual_error: {type: [number, "null"], description: the week's median}
        coverage: {type: [number, "null"], description: how often the bound held in the last day}
        history_days: {type: number}
        growth: {type: [object, "null"], required: [per_month, low, high, peak, days_known], properties: {per_month: {type: number, description: "0.2 = 20 % in 30 days"}, low: {type: number}, high: {type: number}, peak: {type: [number, "null"]}, days_known: {type: integer}}}
        ceiling: {type: [object, "null"], description: the time until the peak exceeds the maximum capacity, required: [days, beyond, is, capacity], properties: {days: {type: [integer, "null"], description: "0 = already; null with beyond"}, beyond: {type: boolean, description: more than a year}, is: {type: string}, capacity: {type: number}}}
        survive: {type: [object, "null"], description: the time until the loss of a region no longer fits, required: [days, beyond, lost], properties: {days: {type: [integer, "null"], description: "0 = already; null with beyond"}, beyond: {type: boolean, description: more than a year}, lost: {type: [string, "null"]}}}
        history: {type: [object, "null"], required: [from, step_s, values], properties: {from: {type: string, format: date-time}, step_s: {type: integer}, values: {type: array, items: {type: [number, "null"]}}}}
    Signal:
      type: object
      required: [name, source, region, value, at, why, used, waiting]
      properties: {name: {type: string}, source: {enum: [prometheus, cloudwatch, haproxy, pushed]}, region: {type: [string, "null"]}, value: {type: [number, "null"]}, errors: {type: [number, "null"], description: "HAProxy: the share of requests that failed, from 0 to 1"}, latency_seconds: {type: [number, "null"], description: "HAProxy: the mean of queue, connect and response time"}, at: {type: [string, "null"], format: date-time}, why: {type: [string, "null"], description: why the value is unknown}, used: {type: boolean, description: whether this node uses the signal}, waiting: {type: boolean, description: the first response has not arrived yet}}
    SignalPushed:
      type: object
      required: [name, region, value, until, dry_run]
      properties: {name: {type: string}, region: {type: [string, "null"]}, value: {type: number}, until: {type: string, format: date-time}, dry_run: {type: boolean}}
    Heartbeat:
      type: object
      required: [pool, endpoint, status, told]
      properties: {pool: {type: string}, endpoint: {type: string}, status: {enum: [up, down]}, told: {type: integer, description: the number of checks that received the heartbeat}}
    ZoneMove:
      type: object
      required: [zone, direction, stage, at_risk, next, until, left_seconds, checks, dnskey, needs_dnskey, servers, parent]
      properties:
        zone: {type: string}
        direction: {enum: [in, away]}
        stage: {enum: [preparing, settling, ready, leaving, cleaning, done]}
        at_risk: {type: boolean, description: "resolvers may query both providers, and a key or a DS is missing"}
        next: {type: string}
        until: {type: [string, "null"], format: date-time, description: the end of settling or leaving}
        left_seconds: {type: integer}
        checks: {type: array, items: {type: object, required: [name, text, done], properties: {name: {type: string}, text: {type: string}, done: {type: boolean}}}}
        dnskey: {type: array, items: {type: string}, description: "gtm's records, for the other provider"}
        needs_dnskey: {type: boolean, description: giving those records to the other provider is the next step}
        servers: {type: array, items: {type: object, required: [name, of, keys, error], properties: {name: {type: string}, of: {enum: [gtm, other]}, keys: {type: array, items: {type: integer}, description: key tags}, error: {type: [string, "null"]}}}}
        parent: {type: array, items: {type: object, required: [name, says], properties: {name: {type: string}, says: {type: string}}}}
    GivenKeys:
      type: array
      minItems: 1
      maxItems: 8
      items:
        type: object
        required: [public]
        properties:
          public: {type: string, description: "the text of BIND's K*.key"}
          private: {type: string, description: "the text of its K*.private; no response ever contains it"}
          hook: {type: string, description: "instead of private: the program of exec_dir that signs with this ksk"}
    ZoneKeys:
      type: object
      required: [zone, state, step, since, configured, wait, waits_for, until, next, wants_ds, ds_ready]
      properties:
        zone: {type: string}
        state: {enum: [unsigned, signing, signed, preparing, publishing, switching, retiring, withdrawing]}
        step: {type: integer, description: rises whenever name servers are to serve something else}
        since: {$ref: "#/components/schemas/Time"}
        configured: {type: boolean, description: "the zone has dnssec:"}
        wait: {enum: [nothing, server, away, signers, caches, look, new_ds, old_ds, ds_ttl]}
        waits_for: {type: [string, "null"], description: the same as a text for people}
        until: {$ref: "#/components/schemas/Time"}
        next: {type: [string, "null"], description: what a person should do next}
        wants_ds: {type: boolean, description: false during and after the unsigning of the zone}
        ds_ready: {type: boolean, description: ds is safe to give to the parent}
        changed: {type: boolean, description: "for a command: it changed something, or would"}
        done: {type: string, description: "for a command: what it did"}
        keys:
          type: array
          items:
            type: object
            required: [tag, algorithm, role, phase, job, made, hook, published, signs_keys, signs_zone, wants_ds, at_parent, dnskey]
            properties:
              tag: {type: integer}
              algorithm: {type: string}
              role: {enum: [csk, ksk, zsk]}
              phase: {enum: [in use, coming, going]}
              job: {type: string}
              made: {$ref: "#/components/schemas/Time"}
              hook: {type: [string, "null"]}
              published: {type: boolean}
              signs_keys: {type: boolean}
              signs_zone: {type: boolean}
              wants_ds: {type: boolean}
              at_parent: {enum: ["yes", "no", partly, unknown, null], description: null for a zsk}
              dnskey: {type: string, description: its record}
        ds:
          type: array
          description: empty unless ds_ready
          items:
            type: object
            required: [record, tag, algorithm, algorithm_name, digest_type, digest, flags, public_key]
            properties: {record: {type: string}, tag: {type: integer}, algorithm: {type: integer}, algorithm_name: {type: string}, digest_type: {type: integer}, digest: {type: string}, flags: {type: integer}, public_key: {type: string}}
        parent:
          type: object
          required: [tags, watched, answered, text]
          properties: {tags: {type: array, items: {type: integer}, description: the key tags of the parent's DS records}, watched: {type: boolean}, answered: {type: boolean, description: all of the parent's servers have answered}, text: {type: string}}
        nodes:
          type: array
          items:
            type: object
            required: [node, away, step, whole, first_end, serves]
            properties: {node: {type: string}, away: {type: boolean}, step: {type: integer, description: 0 = unsigned}, whole: {type: boolean}, first_end: {$ref: "#/components/schemas/Time"}, serves: {type: string}}
    ZoneKeysBackup:
      type: object
      required: [zone, folder, changed, done]
      properties: {zone: {type: string}, folder: {type: string}, changed: {type: boolean}, done: {type: string}}
    NodeForgotten:
      type: object
      required: [node, changed, done]
      properties: {node: {type: string}, changed: {type: boolean}, done: {type: string}}
    ZoneAsked:
      type: object
      required: [zone, asked]
      properties: {zone: {type: string}, asked: {type: integer, description: the number of servers that are queried or notified}}
    LatencyTable:
      type: object
      required: [policy, dry_run, table, networks, warnings, diagnostics]
      properties: {policy: {type: string}, dry_run: {type: boolean}, table: {enum: [pushed, file]}, networks: {type: integer, description: the number of networks in an uploaded table}, warnings: {type: integer}, diagnostics: {type: array, items: {$ref: "#/components/schemas/Diagnostic"}}}
    Zone:
      type: object
      required: [name, file, serial, names, records, dynamics, bytes, role, state]
      properties:
        name: {type: string}
        file: {type: [string, "null"], description: null for a zone with primaries}
        role: {enum: [primary, secondary]}
        state: {enum: [serving, waiting, expired], description: "waiting = no copy has come yet, or the file is wrong and never was good; expired = a copy that is too old; both answer SERVFAIL"}
        transferring: {type: boolean}
        refreshed: {$ref: "#/components/schemas/Time"}
        next_refresh: {$ref: "#/components/schemas/Time"}
        expires: {$ref: "#/components/schemas/Time"}
        transfers: {type: integer}
        failures: {type: integer}
        last_error: {type: [string, "null"]}
        serial: {type: integer}
        names: {type: integer}
        records: {type: integer}
        dynamics: {type: integer}
        bytes: {type: integer}
        sets: {type: integer, description: record sets that were written in addition to the zone's file}
        takes_sets: {type: boolean, description: "false = it has primaries, another signer's signatures, or no good file yet"}
        may_write: {type: boolean, description: "the caller is an admin, or an operator with a rule in the zone's `updates`"}
        dnssec: {enum: [signed, incomplete, unsigned], description: "the state on this node; only for a zone that has dnssec or is signed, as are the next two fields. incomplete = signatures are missing or have expired; unsigned = the zone has no keys here"}
        signatures: {type: integer}
        signatures_end: {$ref: "#/components/schemas/Time"}
        dynamic_names:
          type: array
          items:
            type: object
            required: [name, types, policy, group, ttl_seconds]
            properties: {name: {type: string}, types: {type: array, items: {type: string}}, policy: {type: [string, "null"]}, group: {type: [string, "null"]}, ttl_seconds: {type: [integer, "null"]}}
    Record:
      type: object
      required: [name, type, ttl_seconds, data, policy]
      properties: {name: {type: string}, type: {type: string}, ttl_seconds: {type: integer}, data: {type: [string, "null"], description: null for a dynamic name}, policy: {type: [string, "null"]}}
    RecordSet:
      type: object
      required: [name, type, ttl_seconds, data, owner, note, changed]
      properties:
        name: {type: string}
        type: {type: string}
        ttl_seconds: {type: integer}
        data: {type: array, items: {type: string}, description: "one text for each record, as in a zone file"}
        owner: {type: string}
        note: {type: string}
        changed: {$ref: "#/components/schemas/Time"}
        hidden: {type: string, description: "in lists, for a set that is stored but not served: the reason"}
    RecordStep:
      type: object
      additionalProperties: false
      required: [op]
      properties:
        op: {enum: [set, add, remove, clear, if_present, if_absent], description: "remove: removes the data, or else the set, or else all sets of the name. clear: removes all of the owner's sets, and must be the only step. if_*: prerequisites, checked against the zone as it is served before any step"}
        name: {type: string, minLength: 1, description: "relative to the zone, @, or in full"}
        type: {type: string}
        data: {type: array, minItems: 1, items: {type: string}, description: "as in a zone file: a name without a final dot is relative, and a text needs its quotes"}
        ttl_seconds: {type: integer, minimum: 0, maximum: 34560000, default: 300}
        note: {type: string, maxLength: 2048, description: "the owner's own note; if it is left out, the existing note stays"}
    RecordChange:
      type: object
      required: [zone, serial, dry_run, changed, changes]
      properties:
        zone: {type: string}
        serial: {type: integer, description: the file's serial plus the changes; a zone with secondaries is served with a higher one if it is signed or has had secondaries_follow}
        dry_run: {type: boolean}
        changed: {type: integer, description: sets that differ}
        changes:
          type: array
          description: the first 1000 of them
          items: {type: object, required: [before, after], properties: {before: {anyOf: [{type: "null"}, {$ref: "#/components/schemas/RecordSet"}]}, after: {anyOf: [{type: "null"}, {$ref: "#/components/schemas/RecordSet"}]}}}
    Policy:
      type: object
      required: [name, steer, active, pool, all_down, backup, answers, ttl_seconds, order, routes_count, to, names]
      properties:
        name: {type: string}
        steer: {type: string}
        active: {type: boolean}
        pool: {type: [string, "null"]}
        all_down: {enum: [fail_open, last_good, fail_closed, backup]}
        backup: {anyOf: [{type: "null"}, {$ref: "#/components/schemas/Target"}]}
        answers: {type: integer}
        ttl_seconds: {type: integer}
        order: {type: array, items: {type: string}}
        routes_count: {type: integer}
        to: {type: array, items: {$ref: "#/components/schemas/Target"}}
        names: {type: integer, description: "dynamic names that use it directly, and the name in followed_by"}
        followed_by:
          type: object
          description: only for a policy that an outside DNS provider follows
          required: [provider, name, resolver, within_seconds]
          properties: {provider: {type: string}, name: {type: string}, resolver: {type: string}, within_seconds: {type: number}}
        balance:
          type: object
          description: only for a balancing policy
          required: [state, weights]
          properties: {state: {type: [string, "null"]}, weights: {type: array, items: {type: object, required: [endpoint, configured, balanced], properties: {endpoint: {type: string}, configured: {type: integer}, balanced: {type: integer}}}}}
        latency:
          type: object
          description: only for a latency policy
          required: [file, table, networks, changed]
          properties: {file: {type: [string, "null"]}, table: {enum: [none, file, pushed], description: which table is active}, networks: {type: integer}, changed: {$ref: "#/components/schemas/Time"}}
        routes:
          type: array
          items:
            type: object
            required: [networks, countries, continents, subdivisions, asns, regions]
            properties: {networks: {type: array}, countries: {type: array}, continents: {type: array}, subdivisions: {type: array}, asns: {type: array}, regions: {type: array}}
    Target:
      type: object
      required: [kind, name, weight]
      properties: {kind: {enum: [pool, policy, endpoint]}, name: {type: string, description: "an endpoint as pool/endpoint"}, weight: {type: integer}}
    Diversion:
      type: object
      description: "a region that serves, but is impaired or loses users to autoshift or partial_failover. A Region has that of the pool that is worst off"
      required: [pool, region, cause, share, impairment, failing, reason]
      properties:
        pool: {type: string}
        region: {type: string}
        cause: {enum: [autoshift, drill, ramp, degraded, null], description: "what moves the users; null: nothing, or an override"}
        share: {type: number, minimum: 0, maximum: 1, description: the share of the region's users that this cause moves}
        impairment: {enum: [errors, latency, overload, unreached, null]}
        failing: {type: [number, "null"], description: the share of the region's requests or checks that fails}
        reason: {type: string}
    Region:
      allOf: [{$ref: "#/components/schemas/RegionUsers"}]
      type: object
      required: [name, latitude, longitude, failure_domain, health, since, why, admin, effective_admin, moved, endpoints_total, endpoints_serving]
      properties: {name: {type: string}, diversion: {$ref: "#/components/schemas/Diversion"}, latitude: {type: [number, "null"]}, longitude: {type: [number, "null"]}, failure_domain: {type: [string, "null"]}, health: {$ref: "#/components/schemas/HealthWord"}, since: {$ref: "#/components/schemas/Time", description: "when the region's health last changed, as this node has seen it"}, why: {type: [string, "null"], description: why the database cluster is not up}, admin: {$ref: "#/components/schemas/Admin"}, effective_admin: {enum: [auto, up, down, drain, drill, mixed]}, moved: {type: number, minimum: 0, maximum: 1, description: the share of the region's users who have been moved, by a traffic shift}, endpoints_total: {type: integer}, endpoints_serving: {type: integer}}
    Geo:
      type: object
      required: [loaded, loaded_at, error, databases, networks_ipv4, networks_ipv6, locations, class_maps]
      properties:
        loaded: {type: boolean}
        loaded_at: {$ref: "#/components/schemas/Time"}
        error: {type: [string, "null"], description: why the last load failed; the last good data stays in use}
        databases:
          type: array
          items:
            type: object
            required: [path, kind, type, built_at, age_seconds, networks]
            properties: {path: {type: string}, kind: {type: [string, "null"]}, type: {type: [string, "null"]}, built_at: {$ref: "#/components/schemas/Time"}, age_seconds: {type: [number, "null"]}, networks: {type: integer}}
        networks_ipv4: {type: integer, description: after layering}
        networks_ipv6: {type: integer}
        locations: {type: integer}
        class_maps: {type: object, required: [count, bytes, classes], properties: {count: {type: integer}, bytes: {type: integer}, classes: {type: integer, description: of all maps together}}}
    GeoLookup:
      type: object
      required: [address, found, prefix, country, country_name, continent, subdivision, latitude, longitude, asn]
      properties:
        address: {type: string}
        found: {type: boolean}
        prefix: {type: [string, "null"], description: the network of the databases that decided}
        country: {type: [string, "null"]}
        country_name: {type: [string, "null"]}
        continent: {type: [string, "null"]}
        subdivision: {type: [string, "null"]}
        latitude: {type: [number, "null"]}
        longitude: {type: [number, "null"]}
        asn: {type: [integer, "null"]}
    Explain:
      type: object
      required: [name, type, revision, client, answer, zone, steps, stages, route]
      properties:
        emergency: {type: array, items: {$ref: "#/components/schemas/EmergencyDrain"}, description: "emergency drains that have not ended; only when there are any"}
        name: {type: string}
        type: {type: string}
        revision: {type: integer, description: the revision of the answers}
        canary_rev: {type: integer, description: "only on a canary: the node answers from this revision of the configuration, but this explanation uses the active one"}
        transfer:
          type: array
          description: "only where the client is sent beyond its first region, and that has a price"
          items: {type: object, required: [from, to, per_million_requests, currency, text], properties: {from: {type: string}, to: {type: string}, per_million_requests: {type: number}, currency: {type: string}, text: {type: string}}}
        client:
          type: object
          required: [subnet]
          description: "the subnet, and what the GeoIP databases know about it"
          properties: {subnet: {type: string}, country: {type: [string, "null"]}, country_name: {type: [string, "null"]}, continent: {type: [string, "null"]}, subdivision: {type: [string, "null"]}, asn: {type: integer}, latitude: {type: number}, longitude: {type: number}}
        answer:
          type: object
          required: [rcode, records]
          description: "the answer as a resolver gets it; for a weighted name, one of the answers that clients get"
          properties:
            rcode: {type: string}
            records: {type: array, items: {type: object, required: [name, type, ttl_seconds, data], properties: {name: {type: string}, type: {type: string}, ttl_seconds: {type: integer}, data: {type: string}}}}
            scope: {type: integer, description: the scope of the client subnet in the answer}
            extended_error: {type: object, required: [code, text], properties: {code: {type: integer}, text: {type: string}}}
        dnssec:
          type: object
          description: "the signatures of the answer and of its proofs, for a validating resolver; only in a signed zone"
          required: [signatures, missing]
          properties:
            signatures: {type: array, items: {type: object, required: [name, type, zone, key_tag, algorithm, from, until], properties: {name: {type: string}, type: {type: string}, zone: {type: string}, key_tag: {type: integer}, algorithm: {type: integer}, from: {$ref: "#/components/schemas/Time"}, until: {$ref: "#/components/schemas/Time"}}}}
            missing: {type: array, description: record sets that are sent without a signature, items: {type: object, required: [name, type], properties: {name: {type: string}, type: {type: string}}}}
        zone: {type: [string, "null"]}
        steps: {type: array, items: {type: string}}
        stages:
          type: array
          description: "the steps with their kind: passed = users do not go there, or get no answer; reached = this answers"
          items: {type: object, required: [text, kind], properties: {text: {type: string}, kind: {enum: [info, passed, reached]}}}
        route:
          type: array
          description: "this client's regions in order, each once, with those that were never reached last; for a database cluster's name, the regions of its members; empty for a static name"
          items:
            type: object
            required: [region, state, why, km, share]
            properties:
              region: {type: string}
              state: {enum: [skipped, chosen, later]}
              why: {enum: [down, ordered, drained, held, standby, empty, full, shifted, lagging, unavailable, null], description: "ordered = down by an override; held = held back after a recovery; standby = weight 0; empty = no address of the family; unavailable = the database cluster has no primary. For a chosen region: why some users go elsewhere (full, shifted), or its state if it was chosen because nothing is better"}
              km: {type: [number, "null"], description: null where the location is unknown or decides nothing}
              share: {type: [number, "null"], minimum: 0, maximum: 1, description: the share of such clients; null unless chosen}
        diversions: {type: array, items: {$ref: "#/components/schemas/Diversion"}}
        alias: {type: string, description: the name whose records this alias has}
        group: {type: string}
        policy: {type: string, description: the policy of the first dynamic name on the way; the following fields are about that name too}
        steer: {type: string}
        class: {type: integer}
        preferences: {type: array, description: the preferences of each geographic policy, items: {type: object, required: [policy, regions], properties: {policy: {type: string}, regions: {type: array, items: {type: string}}, route_policy: {type: string}}}}
        scope: {type: integer}
        mode: {enum: [normal, backup, held, last_good, fail_open, fail_closed, nodata, inactive]}
        fail_open: {type: boolean}
        verdict:
          type: object
          description: "which health status counted, the global one or a region's; only with health.local_verdicts"
          required: [counted, home, out_of_reach]
          properties:
            counted: {enum: [local, global], description: "global although some addresses are unreachable: nothing else would be left"}
            home: {type: [string, "null"], description: the client's home region}
            out_of_reach: {type: array, description: the addresses of the policy that are unreachable from there; at most 100, items: {type: object, required: [pool, endpoint, region, family, since, evidence], properties: {pool: {type: string}, endpoint: {type: string}, region: {type: string, description: the endpoint's region}, family: {$ref: "#/components/schemas/Family"}, since: {$ref: "#/components/schemas/Time"}, evidence: {type: string}}}}
        options:
          type: array
          items:
            type: object
            required: [share, answers, endpoints]
            properties:
              share: {type: number}
              answers: {type: integer}
              endpoints: {type: array, items: {type: object, required: [pool, endpoint, region, address, weight], properties: {pool: {type: string}, endpoint: {type: string}, region: {type: string}, address: {type: string}, weight: {type: integer}}}}
              bucket: {type: integer, description: "sticky: the client's bucket"}
              buckets: {type: integer}
    Config:
      type: object
      required: [path, sha256, loaded_at, intent, inactive]
      properties:
        path: {type: string}
        sha256: {type: string}
        loaded_at: {$ref: "#/components/schemas/Time"}
        intent: {type: object, description: in the shape of the file}
        inactive:
          type: array
          items: {type: object, required: [kind, name, line, column], properties: {kind: {type: string}, name: {type: string}, line: {type: integer}, column: {type: integer}}}
    Validation:
      type: object
      required: [valid, errors, warnings, diagnostics]
      properties: {valid: {type: boolean}, errors: {type: integer}, warnings: {type: integer}, diagnostics: {type: array, items: {$ref: "#/components/schemas/Diagnostic"}}}
    IntentFile:
      type: object
      required: [name, bytes, sha256]
      properties: {name: {type: string, description: "relative to cluster.yaml, which is the first"}, bytes: {type: integer}, sha256: {type: string}, blobs: {type: array, description: "absent: the file is one chunk, named by its own hash", items: {$ref: "#/components/schemas/IntentBlob"}}}
    IntentBlob: {type: object, required: [sha256, bytes], properties: {sha256: {type: string}, bytes: {type: integer, minimum: 1, maximum: 262144}}}
    IntentBlobs: {type: object, required: [blobs], properties: {blobs: {type: array, items: {$ref: "#/components/schemas/IntentBlob"}}}}
    IntentProposal:
      type: object
      required: [files]
      additionalProperties: false
      properties:
        files: {type: array, minItems: 1, items: {anyOf: [{type: object, required: [name, text], properties: {name: {type: string}, text: {type: string}}}, {$ref: "#/components/schemas/IntentFile"}]}}
        expect_rev: {type: [integer, "null"], minimum: 0, description: "the revision that it was compared with; 0 = none yet"}
        allow_mass_delete: {type: [boolean, "null"]}
        reason: {type: [string, "null"], maxLength: 1024}
        claimed: {anyOf: [{$ref: "#/components/schemas/IntentClaim"}, {type: "null"}], description: "if the repository or commit differs from that of the active revision, even unchanged files make a new revision"}
    IntentClaim:
      type: object
      description: "What a pipeline claims about a revision; unlike who, it is not verified. The audit entry has it as claimed in its after"
      required: [repository, commit]
      additionalProperties: false
      properties:
        repository: {type: string, minLength: 1, maxLength: 255, description: "one line; no address with a user, a token or a query"}
        commit: {type: string, pattern: "^[0-9a-f]{7,64}$"}
        signed_off_by: {type: [string, "null"], minLength: 1, maxLength: 255}
    IntentSummary:
      type: object
      required: [rev, parent, time, who, reason, bytes, files_count, summary]
      properties: {rev: {type: integer}, parent: {type: [integer, "null"]}, time: {$ref: "#/components/schemas/Time"}, who: {type: [string, "null"]}, reason: {type: [string, "null"]}, claimed: {$ref: "#/components/schemas/IntentClaim"}, taken_back: {type: [string, "null"], description: why the revision was reverted before it became active}, bytes: {type: integer}, files_count: {type: integer}, summary: {type: object, description: objects by kind, additionalProperties: {type: integer}}, current: {type: boolean}, served: {type: boolean, description: whether this node serves the revision}, here: {enum: [good, probation, kept, suspect, null], description: how this node rates the revision; see kept in the status}}
    IntentRevision:
      type: object
      required: [rev, files, current_rev, served_rev, served_since, problem, problem_since]
      properties:
        rev: {type: integer, description: 0 = nothing was applied yet}
        parent: {type: [integer, "null"]}
        time: {$ref: "#/components/schemas/Time"}
        who: {type: [string, "null"]}
        reason: {type: [string, "null"]}
        bytes: {type: integer}
        files_count: {type: integer}
        summary: {type: object, additionalProperties: {type: integer}}
        files: {type: array, items: {$ref: "#/components/schemas/IntentFile"}}
        taken_back: {type: [string, "null"], description: why the revision was reverted before it became active}
        claimed: {$ref: "#/components/schemas/IntentClaim"}
        damage: {type: [string, "null"], description: why the manifest cannot be read}
        current_rev: {type: integer}
        served_rev: {type: integer, description: the revision that this node serves}
        served_since: {$ref: "#/components/schemas/Time"}
        problem: {type: [string, "null"], description: why this node does not serve current_rev}
        problem_since: {$ref: "#/components/schemas/Time"}
    NoRollout: {type: object, description: there has been no rollout, required: [state], properties: {state: {const: none}}}
    Rollout:
      type: object
      required: [state, rev, base_rev, who, began, since, wait_seconds, steps, proved, why]
      properties:
        state: {enum: [none, asking, node, region, passed, taken_back], description: "none: see NoRollout; asking: canaries are being chosen"}
        rev: {type: integer}
        base_rev: {type: integer, description: the revision that stays active until the rollout has passed}
        who: {type: string}
        began: {$ref: "#/components/schemas/Time"}
        since: {$ref: "#/components/schemas/Time"}
        wait_seconds: {type: number, description: the wait of each step}
        steps: {type: array, items: {type: object, required: [step, region, nodes, found], properties: {step: {enum: [node, region]}, region: {type: string}, nodes: {type: array, items: {type: string}}, found: {type: [string, "null"], description: "what was measured, for people; null until the step has passed"}}}}
        proved: {type: boolean, description: a canary node got enough queries}
        why: {type: [string, "null"], description: why the revision was reverted}
    IntentDiff:
      type: object
      required: [changed, kinds, objects, objects_more, files]
      properties:
        changed: {type: boolean}
        kinds: {type: array, items: {type: object, required: [kind, added, changed, removed, before], properties: {kind: {type: string}, added: {type: integer}, changed: {type: integer}, removed: {type: integer}, before: {type: integer}}}}
        objects: {type: array, items: {type: object, required: [kind, name, change], properties: {kind: {type: string}, name: {type: string}, change: {enum: [added, changed, removed]}, fields: {type: array, items: {type: object, required: [path, before, after], properties: {path: {type: string}, before: {type: [string, "null"]}, after: {type: [string, "null"]}}}}, fields_more: {type: integer}}}}
        objects_more: {type: integer}
        from: {type: [integer, "null"], description: "GET /intent/diff; null = nothing"}
        to: {type: integer}
        endpoints: {type: object, description: the endpoints of pools that stay, required: [before, removed], properties: {before: {type: integer}, removed: {type: integer}}}
        files: {type: array, items: {type: object, required: [name, change, added, removed, before, lines_added, lines_removed], properties: {name: {type: string}, change: {enum: [added, changed, removed]}, added: {type: integer}, removed: {type: integer}, before: {type: integer, description: the number of lines}, lines_added: {type: array, items: {type: string}}, lines_removed: {type: array, items: {type: string}}, reordered: {type: boolean, description: the same lines in another order}, lines: {type: array, maxItems: 400, description: "GET /intent/diff: the changed lines with three lines of context, at most 4,000 in all files together; number is the old line number of a removed line, and otherwise the new one; a text is truncated at 400 bytes", items: {type: object, required: [sign, number, text], properties: {sign: {enum: [" ", "+", "-"]}, number: {type: integer}, text: {type: string}}}}, lines_more: {type: integer, description: changed lines that are left out}, records: {type: object, description: "reload: the records of the zone or table, by name and type", required: [added, removed, before], properties: {added: {type: integer}, removed: {type: integer}, before: {type: integer}}}}}}
    IntentChange:
      type: object
      required: [dry_run, changed, base_rev, rev, diff, mass_delete, summary, warnings, diagnostics]
      properties:
        dry_run: {type: boolean}
        changed: {type: boolean, description: "false: there are no differences, and no revision was made"}
        base_rev: {type: integer, description: what it was compared with; 0 = nothing}
        rev: {type: [integer, "null"], description: the revision that was made}
        rollout: {$ref: "#/components/schemas/Rollout"}
        diff: {$ref: "#/components/schemas/IntentDiff"}
        mass_delete: {type: array, description: "what needs allow_mass_delete", items: {type: string}}
        trial: {$ref: "#/components/schemas/Trial"}
        begins: {type: array, description: "what gtm takes control of with this revision; after an upgrade, even unchanged files then make a new revision", items: {type: object, required: [kind, name], properties: {kind: {type: string}, name: {type: string}}}}
        operations: {type: array, description: unfinished operations; no revision removes their overrides, items: {$ref: "#/components/schemas/Operation"}}
        again: {type: object, description: "the files are those of an earlier revision, and what came after it is undone", required: [rev, undoes], properties: {rev: {type: integer}, undoes: {type: array, description: newest first, items: {type: object, required: [rev, who, reason, time], properties: {rev: {type: integer}, who: {type: [string, "null"]}, reason: {type: [string, "null"]}, time: {$ref: "#/components/schemas/Time"}}}}}}
        summary: {type: object, additionalProperties: {type: integer}}
        warnings: {type: integer}
        diagnostics: {type: array, items: {$ref: "#/components/schemas/Diagnostic"}}
    IntentPlan:
      description: "The item that gtmctl diff --plan writes and gtmctl apply --plan reads: the response to a dry run, with these additional members"
      allOf: [{$ref: "#/components/schemas/IntentChange"}]
      required: [base_sha256, files_sha256, undoes, refused]
      properties:
        base_sha256: {type: string, description: "like files_sha256, for base_rev"}
        files_sha256: {type: string, description: "SHA-256 of the lines that sha256sum prints for the files, sorted by name"}
        claimed: {$ref: "#/components/schemas/IntentClaim"}
        undoes: {type: array, description: "revisions that the commit does not descend from, newest first", items: {type: object, required: [rev, from, who, time, reason], properties: {rev: {type: integer}, from: {enum: [hand, other_commit, other_repository, same_commit], description: "same_commit: the commit itself, with other files"}, who: {type: [string, "null"]}, time: {$ref: "#/components/schemas/Time"}, reason: {type: [string, "null"]}, claimed: {$ref: "#/components/schemas/IntentClaim"}}}}
        refused: {type: boolean, description: apply would be refused because of undoes}
    Reload:
      type: object
      required: [dry_run, changed, sha256, warnings, diagnostics]
      properties: {dry_run: {type: boolean}, changed: {type: boolean}, sha256: {type: string}, warnings: {type: integer}, diagnostics: {type: array, items: {$ref: "#/components/schemas/Diagnostic"}}, diff: {$ref: "#/components/schemas/IntentDiff"}, trial: {$ref: "#/components/schemas/Trial"}, mass_delete: {type: array, description: "what needs allowMassDelete", items: {type: string}}}
    Trial:
      type: object
      description: "The result of a validation: the answers of a child process with the new configuration, compared with those of this node's active one; both with every endpoint up and without overrides"
      required: [outcome, reason, questions, changed, added, failing, recent, examples, load_seconds, answer_seconds, slowest_answer_seconds, memory_bytes]
      properties:
        outcome: {enum: [passed, untried], description: "untried: no child process could be started; a validation that fails is an error, with status 422"}
        reason: {type: [string, "null"], description: why the validation did not run}
        questions: {type: integer, description: the number of queries that were compared}
        changed: {type: integer, description: "other records, or another TTL"}
        added: {type: integer, description: records where there were none}
        failing: {type: integer, description: "SERVFAIL, an answer that became empty, a name that is gone"}
        recent: {type: [object, "null"], description: "the same, weighted by the queries for dynamic names that this node has recently got; null = none", required: [questions, changed_ratio, failing_ratio], properties: {questions: {type: integer}, changed_ratio: {type: number}, failing_ratio: {type: number}}}
        examples: {type: array, description: "up to 10, the worst first", items: {type: object, required: [name, type, client, change, before, after], properties: {name: {type: string}, type: {type: string}, client: {type: string}, change: {enum: [servfail, gone, empty, changed, added]}, before: {type: string}, after: {type: string}}}}
        load_seconds: {type: number, description: CPU time}
        answer_seconds: {type: number, description: "the mean CPU time of one answer, with cold caches"}
        slowest_answer_seconds: {type: number}
        memory_bytes: {type: integer, description: the most memory that the child process was seen to use; 0 = it ended before it was measured}
