# SPDX-License-Identifier: Apache-2.0
# The API of gtmd. A test compares the paths, methods and query parameters with the route table of the
# running daemon, and the replies of a real daemon with the schemas.
openapi: 3.1.0
info:
  title: gtm
  version: v1
  license: {name: Apache-2.0, identifier: Apache-2.0}
  description: |
    REST on the daemon's unix socket, and over mutual TLS (api.listen). On the socket (mode 0660) its group may do
    everything up to role admin, root and gtmd's own user also what needs breakglass; the peer's user is the owner of what it
    orders. Over TLS the client's certificate says who it is, by its one subjectAltName URI gtm:user/ROLE/NAME (ROLE: viewer,
    operator, admin, breakglass; each may do what the ones before it may) or gtm:node/REGION/NAME (a viewer): a request whose
    role is too low is answered 403 with code "denied" and a detail that names both roles. GET /routes says which role each
    route needs. Every reply is an envelope: {apiVersion, kind, revision, items: […]} for lists,
    {apiVersion, kind, revision, item: {…}} for one object. Errors are RFC 9457 problem+json. Times are RFC 3339 in UTC,
    durations are numbers of seconds in fields that end in _seconds, words of enumerations are lower case, but for the
    states of groups and operations. Fields are only ever added.
    Long lists are best read in pages (?limit=N, then &after=NEXT). Large answers are made one at a time, and who asks for the
    same while one is being made gets the next one together: many readers delay neither checks nor DNS, but wait for each other.
    Mutations take ?dryRun=true (all checks, no effect) and the header If-Match: "REVISION" (412 when it is not the present one).
    Empty never means all: a mutation with an empty text, list or object as a member or parameter is 400, but for words for
    people (reason, text, owner, due, repeat), override_rules, with, link and the path of adopt. Null is the same as left out.
    Browsers: what Origin or Sec-Fetch-Site shows to come from another site is 403 "denied", and so is what has one of them but
    not the header X-Gtm-Page (but for a GET of an address that was typed). With that header everything but GET, /session and /login is 403
    "readonly" unless the node file has ui.actions. Without a certificate, a session or a token everything but POST /session and /login is 401 "session".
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
    get: {summary: The node at a glance, responses: {"200": {$ref: "#/components/responses/Status"}}}
  /problems:
    get: {summary: "What is wrong now, here, in the whole cluster and on other nodes", responses: {"200": {$ref: "#/components/responses/ProblemList"}}}
  /problems/{problem}/acknowledge:
    parameters: [{name: problem, in: path, required: true, description: "its name; PrimaryAway:GROUP if several groups have that", schema: {type: string}}]
    post:
      summary: "Somebody knows of what happened: it is a problem no more (StateLost)"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string}}}}}}
      responses: {"200": {$ref: "#/components/responses/Acknowledgement"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /alerts:
    get:
      summary: What people are told of, what is silenced, and the receivers
      responses: {"200": {$ref: "#/components/responses/Alerts"}}
  /alerts/test:
    post:
      summary: "Send a test alert from this node"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false, properties: {receiver: {type: string, description: "its name; default: all"}, reason: {type: string}}}}}}
      responses: {"200": {$ref: "#/components/responses/AlertTest"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /alerts/{alert}/acknowledge:
    parameters: [{name: alert, in: path, required: true, description: "an id, its first four digits or more, or a name for all of that name", schema: {type: string}}]
    post:
      summary: "Somebody is on it: it is not repeated or escalated"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: false, content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string}}}}}}
      responses: {"200": {$ref: "#/components/responses/AlertChange"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /alerts/{alert}/silence:
    parameters: [{name: alert, in: path, required: true, description: "an id, or the name of a problem; a * at the end of a name or a subject stands for any rest", schema: {type: string}}]
    post:
      summary: "Tell nobody of such problems for a time"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, required: [for_s], properties: {for_s: {type: integer, minimum: 0, maximum: 2592000, description: 0 ends the silence}, subject: {type: string, description: "default: *"}, reason: {type: string}}}}}}
      responses: {"200": {$ref: "#/components/responses/AlertChange"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /events:
    get:
      summary: What happened, oldest first (the last 1000); with Accept text/event-stream as it happens
      description: |
        With `Accept: text/event-stream` the answer is a stream of server-sent events, each with one line of JSON as its data.

        | event | data | when |
        |---|---|---|
        | `event` | Event; it has an `id:` | on connecting those after `Last-Event-ID`, without that header the last 200; then as they happen |
        | `overview` | Overview | on connecting; about 250 ms after a change; else every 5 s, which is the sign of life |
        | `reset` | `{}` | events were missed: forget those that you have, the last 200 follow. `Last-Event-ID` is of an earlier process or older than the last 1000, or more than 200 have happened at once |
        | `end` | ProblemDetails | before gtmd closes it: the certificate (403 `denied`) or session (401 `session`) has ended, or the bearer token has expired or gtmd stops or hands over (503 `unavailable`) |

        Among the last 200, up to 100 places go to events that are not about single endpoints or pools, so ids may have gaps.
        Overviews have an allowance of 4 ms of the control thread a second. Where many changes meet many readers or endpoints they come less
        often, but at least every 5 s; a change of a region, group or operation may take 40 ms a second, and does not wait.
        A reader is dropped, without `end`, when more than 1 MiB waits for it or it takes nothing for 30 s. A node takes 384
        streams over TLS and 224 on its socket; further ones get 503 `busy`.
      parameters:
        - {name: Last-Event-ID, in: header, description: "of a stream: the last `id:` as it was sent, which is not the Event's id alone", schema: {type: string}}
        - {name: after, in: query, description: only events with a higher id, schema: {type: integer, minimum: 0}}
        - {name: limit, in: query, description: "at most so many, the oldest first", schema: {type: integer, minimum: 1, maximum: 1000}}
      responses: {"200": {$ref: "#/components/responses/EventList"}, "400": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /overview:
    get: {summary: "Are users served, what is out, and what waits for a person", responses: {"200": {$ref: "#/components/responses/Overview"}}}
  /log:
    get:
      summary: The last lines of the log of this process
      description: Role operator. At most 1 MiB, oldest first, of the level that is logged. What looks like a secret is hidden.
      responses: {"200": {$ref: "#/components/responses/Log"}, "403": {$ref: "#/components/responses/Problem"}}
  /version:
    get: {summary: Version of the daemon, responses: {"200": {$ref: "#/components/responses/Version"}}}
  /node:
    get: {summary: The node file as it is in force, responses: {"200": {$ref: "#/components/responses/Node"}}}
  /session:
    get: {summary: "Who asks, until when, and whether the page may act", responses: {"200": {$ref: "#/components/responses/Session"}, "401": {$ref: "#/components/responses/Problem"}}}
    post:
      summary: "Use a link: begin a session"
      description: On api.listen, for everybody. Sets the cookie; the answer has the key. A dry run leaves the link as it is.
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [link], additionalProperties: false, properties: {link: {type: string, description: "what stands behind #link="}}}}}}
      responses: {"200": {$ref: "#/components/responses/Session"}, "400": {$ref: "#/components/responses/Problem"}, "401": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}}
    delete:
      summary: "End one's own session"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      responses: {"200": {$ref: "#/components/responses/Session"}, "401": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /session/links:
    post:
      summary: Make a one-time link for a browser without a certificate
      description: One use, one minute. Not for browsers and nodes (403); needs api.listen (409); 512 links and sessions at most (429).
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, properties: {address: {type: [string, "null"], description: "HOST:PORT by which the browser reaches this node; null = by the node file and the certificate"}}}}}}
      responses: {"200": {$ref: "#/components/responses/Link"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "429": {$ref: "#/components/responses/Problem"}}
  /sessions:
    delete:
      summary: "End the links and sessions of one person, or of all"
      parameters: [{name: name, in: query, description: whose; without it everybody's, schema: {type: string}}, {$ref: "#/components/parameters/dryRun"}]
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
      parameters: [{$ref: "#/components/parameters/dryRun"}]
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
      summary: Exchange a device code or a refresh token for an ID token
      description: Give device_code and ticket, or refresh_token. Any node of the cluster will do.
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, properties: {device_code: {type: [string, "null"], description: "from POST /login/device"}, ticket: {type: [string, "null"], description: "from POST /login/device"}, refresh_token: {type: [string, "null"], description: "from an earlier answer"}, scope: {type: [string, "null"], description: "from the same answer"}}}}}}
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
    get: {summary: What this node tells the others of itself, responses: {"200": {$ref: "#/components/responses/Peer"}}}
  /peer/copy:
    get: {summary: "How far this node's copy of the store has come", responses: {"200": {$ref: "#/components/responses/PeerCopy"}, "409": {$ref: "#/components/responses/Problem"}}}
  /peer/keys:
    get:
      summary: "A page of that copy, at most 4 MiB, for a node that recovers the store; for nodes and the role breakglass"
      parameters: [{name: from, in: query, description: "0, or the value of the key !next of the page before", schema: {type: integer, minimum: 0, maximum: 1200000}}]
      responses: {"200": {description: "as a snapshot's file", content: {application/x-ndjson: {schema: {type: string}}}}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /peer/chunks/{sha256}:
    parameters: [{name: sha256, in: path, required: true, schema: {type: string}}]
    get:
      summary: "A chunk of the intent as it lies in data_dir, for a node that recovers the store; for nodes and the role breakglass"
      responses: {"200": {description: not checked against its hash, content: {application/octet-stream: {schema: {type: string}}}}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /peer/signed:
    get:
      summary: "The zones that this node signs, for a node without keys; for nodes and the role breakglass"
      parameters: [{name: since, in: query, description: "the print of an earlier answer: while it is the same, zones is left out", schema: {type: string}}]
      responses: {"200": {$ref: "#/components/responses/PeerSigned"}, "403": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /peer/signatures:
    get:
      summary: "The index of a zone's signatures, or pieces that it names; for nodes and the role breakglass. The form belongs to the nodes and has a version"
      parameters: [{name: zone, in: query, required: true, schema: {type: string}}, {name: pieces, in: query, description: "up to 32 prints, with commas between; 4 MB in all", schema: {type: string}}]
      responses: {"200": {description: the index or the pieces, content: {application/octet-stream: {schema: {type: string}}}}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /peer/emergency:
    post:
      summary: "For nodes only (403 without a node's certificate): exchange emergency orders. The form of the message belongs to the nodes and may change"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [node, words]}}}}
      responses: {"200": {$ref: "#/components/responses/EmergencyExchange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /peers:
    get: {summary: The other nodes as this one sees them, responses: {"200": {$ref: "#/components/responses/PeerList"}}}
  /certificates:
    get: {summary: When each TLS certificate of the cluster expires, responses: {"200": {$ref: "#/components/responses/CertificateList"}}}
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
      summary: "Order a state for all endpoints of a pool"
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
      summary: Order a state for one endpoint
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Admin"}
      responses: {"200": {$ref: "#/components/responses/AdminChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /pools/{pool}/endpoints/{endpoint}/resume:
    parameters: [{$ref: "#/components/parameters/pool"}, {$ref: "#/components/parameters/endpoint"}]
    post:
      summary: "End the wait of a recovered endpoint (hold, flap penalty, manual failback): it ramps up from now"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      responses: {"200": {$ref: "#/components/responses/Endpoint"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /health:
    get:
      summary: Every check (endpoint, address family, monitor) with its evidence
      parameters: [{name: pool, in: query, schema: {type: string}}, {$ref: "#/components/parameters/limit"}, {$ref: "#/components/parameters/after"}]
      responses: {"200": {$ref: "#/components/responses/HealthList"}, "404": {$ref: "#/components/responses/Problem"}}
  /health/votes:
    get:
      summary: "Endpoints with the vote of each vantage region, and their last day. Any node answers; a standalone one is its own only vantage"
      parameters:
        - {name: pool, in: query, schema: {type: string}}
        - {name: only, in: query, description: "unwell: those that are checked and not up, fail in a panic, do not serve, are under an order, or out of reach from a region", schema: {enum: [unwell]}}
        - {name: limit, in: query, description: "with hundreds of vantages or monitors a page ends earlier", schema: {type: integer, minimum: 1, maximum: 1000, default: 200}}
        - {$ref: "#/components/parameters/after"}
      responses: {"200": {$ref: "#/components/responses/VoteList"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}}
  /health/check:
    post:
      summary: Probe now
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, required: [pool], additionalProperties: false, properties: {pool: {type: string}, endpoint: {type: [string, "null"], description: null or absent = all of the pool}}}}}
      responses: {"202": {$ref: "#/components/responses/HealthCheck"}, "404": {$ref: "#/components/responses/Problem"}}
  /health/push:
    post:
      summary: "A heartbeat in the name of an endpoint, for its monitors of kind push"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, required: [pool, endpoint], additionalProperties: false, properties: {pool: {type: string}, endpoint: {type: string}, monitor: {type: [string, "null"], description: null or absent = all of kind push}, status: {enum: [up, down], description: default up}, text: {type: [string, "null"]}, load: {type: number}, connections: {type: number}, latency_ms: {type: number}, requests_per_s: {type: number}}}}}
      responses: {"200": {$ref: "#/components/responses/Heartbeat"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /signals:
    get:
      summary: "Numbers from Prometheus, and those that were pushed. One that nothing uses is asked from now on for ten seconds: ask again while an item is `waiting`"
      parameters: [{name: name, in: query, description: only this signal, schema: {type: string}}]
      responses: {"200": {$ref: "#/components/responses/SignalList"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /signals/{signal}:
    parameters: [{name: signal, in: path, required: true, schema: {type: string}}]
    post:
      summary: Push a number
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, required: [value], additionalProperties: false, properties: {value: {type: number, minimum: 0}, region: {type: [string, "null"], description: null or absent = all that have no number of their own}}}}}
      responses: {"200": {$ref: "#/components/responses/Signal"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /zones:
    get: {summary: Zones served, parameters: [{$ref: "#/components/parameters/limit"}, {$ref: "#/components/parameters/after"}], responses: {"200": {$ref: "#/components/responses/ZoneList"}}}
  /zones/{zone}:
    parameters: [{$ref: "#/components/parameters/zone"}]
    get: {summary: One zone with its dynamic names, responses: {"200": {$ref: "#/components/responses/Zone"}, "404": {$ref: "#/components/responses/Problem"}}}
  /zones/{zone}/records:
    parameters: [{$ref: "#/components/parameters/zone"}]
    get:
      summary: "Records and dynamic names of a zone, paged, in a fixed but unsorted order"
      parameters:
        - {name: name, in: query, description: "only this owner (relative to the zone, @ or absolute with a final dot)", schema: {type: string}}
        - {name: limit, in: query, description: default 100, schema: {type: integer, minimum: 1, maximum: 10000}}
        - {name: after, in: query, description: the `next` of the page before, schema: {type: integer, minimum: 0}}
      responses: {"200": {$ref: "#/components/responses/RecordList"}, "404": {$ref: "#/components/responses/Problem"}}
  /zones/{zone}/sets:
    parameters: [{$ref: "#/components/parameters/zone"}]
    get:
      summary: "Record sets that were written into a zone, beside its file, by name and type; also of a zone that has left the configuration. Always paged, at most 1000 a page"
      parameters:
        - {name: name, in: query, description: "relative to the zone, @, or in full", schema: {type: string}}
        - {name: type, in: query, schema: {type: string}}
        - {name: owner, in: query, schema: {type: string, minLength: 1}}
        - {name: hidden, in: query, description: "only those that are kept and not answered", schema: {type: boolean, default: false}}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/after"}
      responses: {"200": {$ref: "#/components/responses/RecordSetList"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
    post:
      summary: "Change such sets: all steps or none. 200 comes when the change is stored and this node answers by it. A refusal has `refusal`, and mostly `step`; 504: it is stored, and not answered here yet. An operator's `set` and `add` need a rule in the zone's `updates`, else 403 with `no_rule`"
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
                owner: {type: string, minLength: 1, maxLength: 255, description: "default: who asks; another takes the role admin"}
                take_over: {type: boolean, description: "also sets of other owners; admin"}
                reason: {type: string, maxLength: 1000}
      responses: {"200": {$ref: "#/components/responses/RecordChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}, "504": {$ref: "#/components/responses/Problem"}}
  /zones/{zone}/move:
    parameters: [{$ref: "#/components/parameters/zone"}]
    get:
      summary: "Where the move of a zone from or to another provider stands; asks the parent and the name servers of both (operator)"
      parameters:
        - {name: from, in: query, description: "the other provider's servers, NAME[@ADDRESS] with commas between; without from and to: as in the last request, or those that only the parent names", schema: {type: string}}
        - {name: to, in: query, description: the same for a move away from gtm, schema: {type: string}}
      responses: {"200": {$ref: "#/components/responses/ZoneMove"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /zones/{zone}/refresh:
    parameters: [{$ref: "#/components/parameters/zone"}]
    post:
      summary: Ask the primaries of a secondary zone now
      parameters:
        - {$ref: "#/components/parameters/dryRun"}
        - {name: force, in: query, description: "Take what the first primary that answers has, in spite of its serial", schema: {type: boolean, default: false}}
      responses: {"202": {$ref: "#/components/responses/ZoneRefresh"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /zones/{zone}/notify:
    parameters: [{$ref: "#/components/parameters/zone"}]
    post:
      summary: Tell the secondaries of a zone now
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
    get: {summary: "Zones that have or had keys, by name", parameters: [{$ref: "#/components/parameters/limit"}, {$ref: "#/components/parameters/after"}], responses: {"200": {$ref: "#/components/responses/ZoneKeysList"}}}
  /zones/{zone}/keys:
    parameters: [{$ref: "#/components/parameters/zone"}]
    get: {summary: "The keys of a zone, its DS, and what they wait for", responses: {"200": {$ref: "#/components/responses/ZoneKeys"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}}
  /zones/{zone}/sign:
    parameters: [{$ref: "#/components/parameters/zone"}]
    post:
      summary: "Give a zone its keys, also before it is configured; one that has them keeps them"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string, maxLength: 1000}, algorithm: {type: string, description: "ecdsap256, ed25519 or rsasha256"}, split: {type: boolean, description: a ksk and a zsk}, keys: {$ref: "#/components/schemas/GivenKeys"}}}}}}
      responses: {"200": {$ref: "#/components/responses/ZoneKeys"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /zones/{zone}/roll:
    parameters: [{$ref: "#/components/parameters/zone"}]
    post:
      summary: "Replace a key: the zsk, or else the only one; with another algorithm all"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string, maxLength: 1000}, key: {enum: [zsk, ksk]}, algorithm: {type: string, description: "ecdsap256, ed25519 or rsasha256"}, split: {type: boolean, description: a ksk and a zsk}, keys: {$ref: "#/components/schemas/GivenKeys"}}}}}}
      responses: {"200": {$ref: "#/components/responses/ZoneKeys"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /zones/{zone}/unsign:
    parameters: [{$ref: "#/components/parameters/zone"}]
    post:
      summary: "Begin the way back to unsigned answers; refused while a DS is seen"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string, maxLength: 1000}, cds: {type: boolean, description: "begin in spite of a DS, and ask the parent by CDS to remove it"}, anyway: {type: boolean, description: "at once; only when all name servers have lost the private keys"}}}}}}
      responses: {"200": {$ref: "#/components/responses/ZoneKeys"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /zones/{zone}/cancel:
    parameters: [{$ref: "#/components/parameters/zone"}]
    post:
      summary: "End a roll that has not switched, or the way back"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string, maxLength: 1000}}}}}}
      responses: {"200": {$ref: "#/components/responses/ZoneKeys"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /zones/{zone}/vouch:
    parameters: [{$ref: "#/components/parameters/zone"}]
    post:
      summary: "Say that the parent has done what is waited for"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string, maxLength: 1000}, ds_ttl_seconds: {type: integer, minimum: 1, maximum: 604800}, anyway: {type: boolean, description: although the opposite is seen}, name_servers: {type: boolean, description: "says nothing of the parent: this roll stops waiting for the servers in the zone's NS set"}}}}}}
      responses: {"200": {$ref: "#/components/responses/ZoneKeys"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /zones/{zone}/backup:
    parameters: [{$ref: "#/components/parameters/zone"}]
    post:
      summary: "Write the private keys as BIND's files into the node's data_dir; refused but over its socket"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string, maxLength: 1000}}}}}}
      responses: {"200": {$ref: "#/components/responses/ZoneKeysBackup"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /names:
    get:
      summary: "Dynamic names of all zones: the unserved, the degraded, the rest; each in the order of the intent"
      parameters:
        - {name: limit, in: query, description: default 100, schema: {type: integer, minimum: 1, maximum: 1000}}
        - {name: after, in: query, description: "the `next` of the page before; a name whose state changes meanwhile may be missed or come twice", schema: {type: integer, minimum: 0}}
        - {name: search, in: query, description: "only names that contain this, in any case", schema: {type: string, maxLength: 255}}
      responses: {"200": {$ref: "#/components/responses/NameList"}, "400": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /policies:
    get: {summary: Policies, parameters: [{$ref: "#/components/parameters/limit"}, {$ref: "#/components/parameters/after"}], responses: {"200": {$ref: "#/components/responses/PolicyList"}}}
  /policies/{policy}:
    parameters: [{name: policy, in: path, required: true, schema: {type: string}}]
    get: {summary: One policy with its routes and targets, responses: {"200": {$ref: "#/components/responses/Policy"}, "404": {$ref: "#/components/responses/Problem"}}}
  /policies/{policy}/latency:
    parameters: [{name: policy, in: path, required: true, schema: {type: string}}]
    put:
      summary: "The table of a latency policy, instead of its file; answered when it is in force"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, description: at most 64 MiB, content: {text/plain: {schema: {type: string}}}}
      responses: {"200": {$ref: "#/components/responses/LatencyTable"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "413": {$ref: "#/components/responses/Problem"}, "422": {$ref: "#/components/responses/Problem"}}
    delete:
      summary: "Forget the pushed table: back to the file"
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
      summary: Order a state for all endpoints of a region
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Admin"}
      responses: {"200": {$ref: "#/components/responses/AdminChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /regions/{region}/emergency:
    parameters: [{$ref: "#/components/parameters/region"}]
    put:
      summary: "Drain a region for a time (drain), or withdraw its order (auto), without the store: the nodes pass it on. Answered within 5 s, in a cluster with `emergency`. 409 also when it would leave a name without an answer"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [state], additionalProperties: false, properties: {state: {enum: [drain, auto]}, reason: {type: [string, "null"]}, for_s: {type: [number, "null"], minimum: 1, maximum: 86400, description: "of a drain; default 7200"}, override_rules: {type: [array, "null"], items: {type: string}}}}}}}
      responses: {"200": {$ref: "#/components/responses/AdminChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /emergency:
    get: {summary: "Emergency orders that this node knows, the newest first; at most 256", responses: {"200": {$ref: "#/components/responses/EmergencyList"}}}
  /nodes:
    get: {summary: Who is there, responses: {"200": {$ref: "#/components/responses/NodeList"}}}
  /nodes/{node}/admin:
    parameters: [{name: node, in: path, required: true, schema: {type: string}}]
    put:
      summary: "Drain a node (drain; auto ends it): its DNS answers on, but it has no vote, does not lead, and /readyz is 503"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Admin"}
      responses: {"200": {$ref: "#/components/responses/AdminChange"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /nodes/{node}/forget:
    parameters: [{name: node, in: path, required: true, schema: {type: string}}]
    post:
      summary: "Remove a node that is gone for good"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: string, maxLength: 1000}}}}}}
      responses: {"200": {$ref: "#/components/responses/NodeForgotten"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /leader:
    get: {summary: Who leads, responses: {"200": {$ref: "#/components/responses/Leader"}, "409": {$ref: "#/components/responses/Problem"}}}
  /leader/resign:
    post:
      summary: "The leader gives leadership up, whichever node is asked; answered when another one leads, which is the item (dryRun: who leads now)"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      responses: {"200": {$ref: "#/components/responses/Leader"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /audit:
    get:
      summary: "Who changed what and why, oldest first unless order says otherwise; without after or before the newest ones"
      parameters:
        - {name: order, in: query, schema: {enum: [oldest, newest], default: oldest}}
        - {name: before, in: query, description: "with order=newest: the `next` of the page before", schema: {type: integer, minimum: 1}}
        - {name: after, in: query, schema: {type: integer, minimum: 0}}
        - {name: limit, in: query, description: default 100, schema: {type: integer, minimum: 1, maximum: 1000}}
      responses: {"200": {$ref: "#/components/responses/AuditList"}}
  /audit/export:
    get:
      summary: "The audit chain as it stands, a line for each entry; the page that reaches its end has the head as its last line"
      parameters:
        - {name: after, in: query, description: "the number of the last entry of the page before", schema: {type: integer, minimum: 0}}
        - {name: limit, in: query, description: default 1000, schema: {type: integer, minimum: 1, maximum: 1000}}
      responses: {"200": {description: "the entries; nothing while there are none", content: {application/jsonl: {schema: {type: string}}}}, "503": {$ref: "#/components/responses/Problem"}}
  /audit/verify:
    get: {summary: Whether the audit chain is whole, parameters: [{name: recent, in: query, description: "true is cheap: a check of the last 10 minutes (of a broken chain: the last minute) will do, and only newer entries are read. Else all are read now", schema: {type: boolean}}], responses: {"200": {$ref: "#/components/responses/AuditCheck"}, "503": {$ref: "#/components/responses/Problem"}}}
  /snapshots/{verb}:
    parameters: [{name: verb, in: path, required: true, schema: {enum: [save, restore, adopt]}}]
    post:
      summary: "Save everything that the store has into a new file of the node's host (over the network only into data_dir/snapshots; 409: the name is taken), restore it, or adopt what etcd has now; the last two need the role breakglass and a reason. Adopting a store that was restored from a backup tells what is lost; as a dry run it only does that, and so does a restore, of what it replaces"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, additionalProperties: false, properties: {path: {type: string}, reason: {type: [string, "null"]}, keep: {type: boolean, description: "adopt: write orders and the revision of the intent in force, as this node knows them, back into etcd first"}}}}}
      responses: {"200": {$ref: "#/components/responses/Snapshot"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "422": {$ref: "#/components/responses/Problem"}}
  /store/recover:
    post:
      summary: "Write the newest copy that a node has into an empty etcd, with a higher epoch; needs the role breakglass and a reason. A dry run compares the copies, also without an etcd, and answers 200 whatever it finds. It may take minutes"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: [string, "null"]}, node: {type: [string, "null"], description: "whose copy; default: the newest"}, plan: {type: [string, "null"], description: "of a dry run: 409 if another copy than that one would be written"}}}}}
      responses: {"200": {$ref: "#/components/responses/StoreRecovery"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /traffic:
    get: {summary: Where users are being moved away, responses: {"200": {$ref: "#/components/responses/TrafficList"}}}
  /fates:
    get:
      summary: "What each shared fate would take: majorities, voters, failover targets, answers and room"
      parameters:
        - {name: limit, in: query, description: "fates, the worst first; default 100", schema: {type: integer, minimum: 1, maximum: 10000}}
      responses: {"200": {$ref: "#/components/responses/Fates"}, "400": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /capacity:
    get:
      summary: "Could the others carry a lost region? 409 without a section `capacity` or fleets"
      parameters:
        - {name: pool, in: query, description: only the service of this pool, schema: {type: string}}
        - {name: limit, in: query, description: "services, the worst first; default 20", schema: {type: integer, minimum: 1, maximum: 1000}}
      responses: {"200": {$ref: "#/components/responses/Capacity"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /capacity/forecast:
    get:
      summary: "Demand 5 and 30 minutes ahead, and its growth; one item for each pool and region, at most 512"
      parameters:
        - {name: pool, in: query, description: only this pool, schema: {type: string}}
        - {name: history, in: query, description: with the last day; needs pool, schema: {type: boolean}}
      responses: {"200": {$ref: "#/components/responses/ForecastList"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /capacity/simulate:
    get:
      summary: One loss, minute by minute; nothing is changed
      parameters:
        - {name: lose, in: query, required: true, description: "a region, or up to 16 with commas", schema: {type: string}}
        - {name: from, in: query, description: "normal: from a day on which everything serves; default now", schema: {enum: [now, normal]}}
        - {name: pool, in: query, description: only the service of this pool, schema: {type: string}}
        - {name: limit, in: query, description: "services, the worst first; default 20", schema: {type: integer, minimum: 1, maximum: 1000}}
      responses: {"200": {$ref: "#/components/responses/CapacitySimulation"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /capacity/promise:
    get:
      summary: What surviving a region costs a month, and what was kept at each loss
      parameters:
        - {name: pool, in: query, description: only the service of this pool, schema: {type: string}}
        - {name: limit, in: query, description: "services, those with a fleet first; default 20", schema: {type: integer, minimum: 1, maximum: 1000}}
      responses: {"200": {$ref: "#/components/responses/CapacityPromise"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /traffic/flows:
    get: {summary: "Users who are not in the region of their first choice; the largest 1,000 flows, the largest first", responses: {"200": {$ref: "#/components/responses/FlowList"}}}
  /traffic/users:
    get: {summary: "How many ask, which regions they prefer, and how many were answered", responses: {"200": {$ref: "#/components/responses/Users"}, "503": {$ref: "#/components/responses/Problem"}}}
  /traffic/{region}:
    parameters: [{$ref: "#/components/parameters/region"}]
    put:
      summary: "Move the users of a region away in steps (shift); no further step (hold), go on (resume), bring all back (undo)"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Shift"}
      responses: {"200": {$ref: "#/components/responses/AdminChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /overrides:
    get: {summary: "All orders in force, by their keys", responses: {"200": {$ref: "#/components/responses/OverrideList"}}}
  /overrides/clear:
    post:
      summary: Withdraw an order by its key
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Clear"}
      responses: {"200": {$ref: "#/components/responses/AdminChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /rules:
    get: {summary: Safety rules in force, responses: {"200": {$ref: "#/components/responses/RuleList"}}}
  /switches/{switch}:
    parameters: [{name: switch, in: path, required: true, schema: {type: string}}]
    put:
      summary: Set a switch that gates and assertions look at
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Switch"}
      responses: {"200": {$ref: "#/components/responses/AdminChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /fleets:
    get:
      summary: "Fleets with their floors"
      responses: {"200": {$ref: "#/components/responses/FleetList"}}
  /fleets/{fleet}:
    parameters: [{name: fleet, in: path, required: true, schema: {type: string}}]
    get:
      summary: "One fleet, and why its floors are as they are"
      responses: {"200": {$ref: "#/components/responses/Fleet"}, "404": {$ref: "#/components/responses/Problem"}}
  /costs:
    get: {summary: "What each fleet costs, against its plan", responses: {"200": {$ref: "#/components/responses/FleetCostList"}, "503": {$ref: "#/components/responses/Problem"}}}
  /fleets/{fleet}/mix:
    parameters: [{name: fleet, in: path, required: true, schema: {type: string}}]
    get:
      summary: "What one fleet costs, and its mix of instances"
      responses: {"200": {$ref: "#/components/responses/FleetCost"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /fleets/{fleet}/schedule:
    parameters: [{name: fleet, in: path, required: true, schema: {type: string}}]
    get:
      summary: "Its schedules and events of the next seven days"
      responses: {"200": {$ref: "#/components/responses/FleetSchedule"}, "404": {$ref: "#/components/responses/Problem"}}
  /fleets/{fleet}/start:
    parameters: [{name: fleet, in: path, required: true, schema: {type: string}}]
    post:
      summary: "Ask its providers whether they would take orders, and let it act"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Reason"}
      responses: {"200": {$ref: "#/components/responses/FleetChange"}, "202": {$ref: "#/components/responses/FleetChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /fleets/{fleet}/pause:
    parameters: [{name: fleet, in: path, required: true, schema: {type: string}}]
    post:
      summary: "Leave its floors as they are"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Reason"}
      responses: {"200": {$ref: "#/components/responses/FleetChange"}, "202": {$ref: "#/components/responses/FleetChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /fleets/{fleet}/stop:
    parameters: [{name: fleet, in: path, required: true, schema: {type: string}}]
    post:
      summary: "Write its own floors back, and only advise"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Reason"}
      responses: {"200": {$ref: "#/components/responses/FleetChange"}, "202": {$ref: "#/components/responses/FleetChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /fleets/{fleet}/scale:
    parameters: [{name: fleet, in: path, required: true, schema: {type: string}}]
    post:
      summary: "Raise its floors for a time"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/FleetScale"}}}}
      responses: {"200": {$ref: "#/components/responses/FleetChange"}, "202": {$ref: "#/components/responses/FleetChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /automation:
    get: {summary: Whether anything is decided by itself, responses: {"200": {$ref: "#/components/responses/Automation"}}}
    put:
      summary: "Pause what is decided by itself (an hour unless until says otherwise, at most 7 days), or let it go on (auto)"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Automation"}
      responses: {"200": {$ref: "#/components/responses/AdminChange"}, "400": {$ref: "#/components/responses/Problem"}}
  /groups:
    get:
      summary: "Replicated groups with their members"
      responses: {"200": {$ref: "#/components/responses/GroupList"}}
  /groups/{group}:
    parameters: [{$ref: "#/components/parameters/group"}]
    get:
      summary: "One group with its lineage"
      responses: {"200": {$ref: "#/components/responses/Group"}, "404": {$ref: "#/components/responses/Problem"}}
  /groups/{group}/lag:
    parameters: [{$ref: "#/components/parameters/group"}]
    get:
      summary: "How far behind its members were in the last hour, as this node heard it since it started"
      responses: {"200": {$ref: "#/components/responses/GroupLag"}, "404": {$ref: "#/components/responses/Problem"}}
  /groups/{group}/preflight:
    parameters: [{$ref: "#/components/parameters/group"}]
    get:
      summary: "Unsafe settings, and the proofs of an automatic failover"
      responses: {"200": {$ref: "#/components/responses/GroupPreflight"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /groups/{group}/trial:
    parameters: [{$ref: "#/components/parameters/group"}]
    get:
      summary: "What an adoption would change, or why it is refused; 409 blocked on a standalone node, and for a group that is applied"
      responses: {"200": {$ref: "#/components/responses/GroupTrial"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
    post:
      summary: "Let the agents look at a group of an intent that is not applied. They change nothing, and answer for five to ten minutes; POST /intent adopts it"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, description: at most 64 MiB, content: {application/json: {schema: {$ref: "#/components/schemas/IntentProposal"}}}}
      responses: {"200": {$ref: "#/components/responses/GroupTrial"}, "202": {$ref: "#/components/responses/GroupTrial"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "413": {$ref: "#/components/responses/Problem"}, "422": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /groups/{group}/why:
    parameters: [{$ref: "#/components/parameters/group"}]
    get:
      summary: "Every gate of an automatic failover now"
      responses: {"200": {$ref: "#/components/responses/GroupPlan"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}}
  /groups/{group}/failover:
    parameters: [{$ref: "#/components/parameters/group"}]
    post:
      summary: "Replace a primary that is lost"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Failover"}
      responses: {"200": {$ref: "#/components/responses/GroupPlan"}, "202": {$ref: "#/components/responses/GroupPlan"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /groups/{group}/switchover:
    parameters: [{$ref: "#/components/parameters/group"}]
    post:
      summary: "Let a primary that is well hand over"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Switchover"}
      responses: {"200": {$ref: "#/components/responses/GroupPlan"}, "202": {$ref: "#/components/responses/GroupPlan"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /groups/{group}/failback:
    parameters: [{$ref: "#/components/parameters/group"}]
    post:
      summary: "Switch over to the primary before the last move"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Failback"}
      responses: {"200": {$ref: "#/components/responses/GroupPlan"}, "202": {$ref: "#/components/responses/GroupPlan"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /groups/{group}/maintenance:
    parameters: [{$ref: "#/components/parameters/group"}]
    post:
      summary: "Begin or end the maintenance of a member, or of all"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Maintenance"}
      responses: {"200": {$ref: "#/components/responses/MemberChange"}, "202": {$ref: "#/components/responses/MemberChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /groups/{group}/rebuild:
    parameters: [{$ref: "#/components/parameters/group"}]
    post:
      summary: "Delete the data of a standby and copy it anew"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Rebuild"}
      responses: {"200": {$ref: "#/components/responses/MemberChange"}, "202": {$ref: "#/components/responses/MemberChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /groups/{group}/changes:
    parameters: [{$ref: "#/components/parameters/group"}]
    get:
      summary: "Wait for changes of keys behind a revision. 410 compacted: list again, and go on after the listing's revision"
      parameters: [{$ref: "#/components/parameters/kvPrefix"}, {name: after, in: query, description: "a `revision` of an earlier answer; without it the present one is told at once", schema: {type: integer, minimum: 1}}, {name: wait_s, in: query, schema: {type: integer, minimum: 0, maximum: 25, default: 20}}]
      responses: {"200": {$ref: "#/components/responses/KvChanges"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "410": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /groups/{group}/dead:
    parameters: [{$ref: "#/components/parameters/group"}]
    get:
      summary: "The keys that a copy, which `member` names, has refused"
      parameters: [{$ref: "#/components/parameters/kvMember"}, {$ref: "#/components/parameters/kvLimit"}, {$ref: "#/components/parameters/kvPage"}]
      responses: {"200": {$ref: "#/components/responses/KvKeys"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /kv/{group}:
    parameters: [{$ref: "#/components/parameters/group"}]
    get:
      summary: "Keys and values, in their order. A page may be short or empty and have a `next`"
      parameters: [{$ref: "#/components/parameters/kvPrefix"}, {$ref: "#/components/parameters/kvLimit"}, {$ref: "#/components/parameters/kvPage"}, {$ref: "#/components/parameters/kvRead"}, {$ref: "#/components/parameters/kvMember"}, {$ref: "#/components/parameters/kvMinRevision"}]
      responses: {"200": {$ref: "#/components/responses/KvKeys"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "410": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /kv/{group}/{key+}:
    parameters: [{$ref: "#/components/parameters/group"}, {name: key+, in: path, required: true, description: "the rest of the path, slashes too; UTF-8, at most 1024 bytes", schema: {type: string}}]
    get:
      summary: "The value of a key. Headers: ETag is key_revision, Gtm-Revision is revision, Gtm-Age a copy's age in seconds. A 404 of a key has `revision` too; 409 deadletter"
      parameters: [{$ref: "#/components/parameters/kvRead"}, {$ref: "#/components/parameters/kvMember"}, {$ref: "#/components/parameters/kvMinRevision"}, {name: raw, in: query, description: "the bytes, as application/octet-stream", schema: {type: boolean}}]
      responses: {"200": {$ref: "#/components/responses/KvKey"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
    put:
      summary: "Write a value. 504 indeterminate (with `id`), 500 or no answer: it may have happened. 412 conflict, 413 toolarge, 422 idused, 503 unavailable, 507 nospace: this request wrote nothing"
      parameters: [{$ref: "#/components/parameters/kvId"}, {$ref: "#/components/parameters/kvAcks"}, {$ref: "#/components/parameters/kvIfMatch"}, {$ref: "#/components/parameters/kvIfNoneMatch"}, {$ref: "#/components/parameters/dryRun"}]
      requestBody: {description: "the value as it is, at most 256 KiB", content: {application/octet-stream: {schema: {type: string}}}}
      responses: {"200": {$ref: "#/components/responses/KvWrite"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "412": {$ref: "#/components/responses/Problem"}, "413": {$ref: "#/components/responses/Problem"}, "422": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}, "504": {$ref: "#/components/responses/Problem"}, "507": {$ref: "#/components/responses/Problem"}}
    delete:
      summary: "Delete a key; 200 also when it was absent. Answers as of put"
      parameters: [{$ref: "#/components/parameters/kvId"}, {$ref: "#/components/parameters/kvAcks"}, {$ref: "#/components/parameters/kvIfMatch"}, {$ref: "#/components/parameters/kvIfNoneMatch"}, {$ref: "#/components/parameters/dryRun"}]
      responses: {"200": {$ref: "#/components/responses/KvWrite"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "412": {$ref: "#/components/responses/Problem"}, "422": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}, "504": {$ref: "#/components/responses/Problem"}}
  /regions/{region}/why:
    parameters: [{name: region, in: path, required: true, schema: {type: string}}]
    get:
      summary: "Every gate of a failover of the region now"
      responses: {"200": {$ref: "#/components/responses/RegionPlan"}, "404": {$ref: "#/components/responses/Problem"}}
  /regions/{region}/failover:
    parameters: [{name: region, in: path, required: true, schema: {type: string}}]
    post:
      summary: "Move its users and primaries out of a region"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/RegionFailover"}
      responses: {"200": {$ref: "#/components/responses/RegionPlan"}, "202": {$ref: "#/components/responses/RegionPlan"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /plans:
    get:
      summary: "Plans with their versions and last evaluations"
      responses: {"200": {$ref: "#/components/responses/PlanList"}, "503": {$ref: "#/components/responses/Problem"}}
  /plans/{plan}:
    parameters: [{name: plan, in: path, required: true, schema: {type: string}}]
    get:
      summary: "One plan with its steps"
      responses: {"200": {$ref: "#/components/responses/Plan"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /plans/{plan}/evaluations:
    parameters: [{name: plan, in: path, required: true, schema: {type: string}}]
    get:
      summary: "What a plan would meet now"
      parameters: [{name: with, in: query, description: "the values of its parameters as a JSON object; default: each set that its evaluate or a drill gives", schema: {type: string}}]
      responses: {"200": {$ref: "#/components/responses/PlanEvaluationList"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /plans/{plan}/run:
    parameters: [{name: plan, in: path, required: true, schema: {type: string}}]
    post:
      summary: "Run a plan"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {content: {application/json: {schema: {type: object, additionalProperties: false, properties: {with: {type: [object, "null"], additionalProperties: {type: string}}, plan: {type: [string, "null"], description: "only if version or plan_hash is still this one"}, force: {type: [boolean, "null"], description: "although it is not green; needs a reason"}, override_rules: {type: [array, "null"], items: {type: string}}, reason: {type: [string, "null"]}}}}}}
      responses: {"200": {$ref: "#/components/responses/PlanEvaluation"}, "202": {$ref: "#/components/responses/PlanEvaluation"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /plan-runs/{run}/approve:
    parameters: [{name: run, in: path, required: true, description: "the id of its operation, or the name of a plan that runs", schema: {type: string}}]
    post:
      summary: "Let the steps behind an approve begin"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {content: {application/json: {schema: {type: object, additionalProperties: false, properties: {step: {type: [string, "null"]}, plan: {type: [string, "null"], description: "only if plan_hash is still this one"}, reason: {type: [string, "null"]}}}}}}
      responses: {"200": {$ref: "#/components/responses/PlanRunChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /plan-runs/{run}/skip:
    parameters: [{name: run, in: path, required: true, description: "the id of its operation, or the name of a plan that runs", schema: {type: string}}]
    post:
      summary: "Go on without a step that stands"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {content: {application/json: {schema: {type: object, additionalProperties: false, properties: {step: {type: string}, reason: {type: [string, "null"]}}}}}}
      responses: {"200": {$ref: "#/components/responses/PlanRunChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /regions/{region}/failback:
    parameters: [{name: region, in: path, required: true, schema: {type: string}}]
    post:
      summary: "Bring its primaries and users back to a region"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/RegionFailback"}
      responses: {"200": {$ref: "#/components/responses/RegionPlan"}, "202": {$ref: "#/components/responses/RegionPlan"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /drills:
    get:
      summary: "Drills with their last runs and their next"
      parameters: [{name: runs, in: query, schema: {type: integer, minimum: 1, maximum: 30, default: 5}, description: of each drill}]
      responses: {"200": {$ref: "#/components/responses/DrillList"}, "400": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /drills/abort:
    post:
      summary: "End the drill that runs: users come home"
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
      summary: "The runs of a drill whose reports are kept, newest first; beyond the last 60 only id, outcome, region and began"
      responses: {"200": {$ref: "#/components/responses/DrillRunList"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /drills/{drill}/run:
    parameters: [{name: drill, in: path, required: true, schema: {type: string}}]
    post:
      summary: "Run a drill now; a dry run gives its precheck"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/DrillOrder"}}}}
      responses: {"200": {$ref: "#/components/responses/DrillReport"}, "202": {$ref: "#/components/responses/DrillStart"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /drill-reports/{report}:
    parameters: [{name: report, in: path, required: true, schema: {type: string}, description: the id of its operation}]
    get:
      summary: "The report of a run, with its notes"
      responses: {"200": {$ref: "#/components/responses/DrillReport"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /drill-reports/{report}/notes:
    parameters: [{name: report, in: path, required: true, schema: {type: string}, description: the id of its operation}]
    post:
      summary: "Add a finding to a report"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/DrillFinding"}}}}
      responses: {"200": {$ref: "#/components/responses/DrillNote"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /drill-reports/{report}/sign:
    parameters: [{name: report, in: path, required: true, schema: {type: string}, description: the id of its operation}]
    post:
      summary: "Sign a report off"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/DrillSignOff"}}}}
      responses: {"200": {$ref: "#/components/responses/DrillNote"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /calendars:
    get:
      summary: "The runs of drills that are to come"
      parameters: [{name: days, in: query, schema: {type: integer, minimum: 1, maximum: 366, default: 35}}]
      responses: {"200": {$ref: "#/components/responses/DrillSlotList"}, "400": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /operations:
    get:
      summary: "The journal: what has not ended, then the newest"
      parameters: [{name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000}}, {name: subject, in: query, description: "group/orders, region/eu-west", schema: {type: string}}]
      responses: {"200": {$ref: "#/components/responses/OperationList"}}
  /operations/{operation}:
    parameters: [{$ref: "#/components/parameters/operation"}]
    get:
      summary: "One operation with its steps and ways out"
      responses: {"200": {$ref: "#/components/responses/Operation"}, "404": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /operations/{operation}/certificate:
    parameters: [{$ref: "#/components/parameters/operation"}]
    get:
      summary: "The evidence of a failover or switchover that has ended"
      responses: {"200": {$ref: "#/components/responses/OperationCertificate"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /operations/{operation}/resume:
    parameters: [{$ref: "#/components/parameters/operation"}]
    post:
      summary: "Try the step of a PARKED operation again"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Reason"}
      responses: {"200": {$ref: "#/components/responses/OperationChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /operations/{operation}/abort:
    parameters: [{$ref: "#/components/parameters/operation"}]
    post:
      summary: "Take an operation back"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Reason"}
      responses: {"200": {$ref: "#/components/responses/OperationChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /operations/{operation}/approve:
    parameters: [{$ref: "#/components/parameters/operation"}]
    post:
      summary: "Let a failover begin that waits for an approval"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Approve"}
      responses: {"200": {$ref: "#/components/responses/GroupPlan"}, "202": {$ref: "#/components/responses/GroupPlan"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /operations/{operation}/resolve:
    parameters: [{$ref: "#/components/parameters/operation"}]
    post:
      summary: "Go on without what is missed, and accept the loss"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {$ref: "#/components/requestBodies/Resolve"}
      responses: {"200": {$ref: "#/components/responses/OperationChange"}, "400": {$ref: "#/components/responses/Problem"}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /geo:
    get: {summary: Geography databases and class maps, responses: {"200": {$ref: "#/components/responses/Geo"}}}
  /geo/lookup:
    get:
      summary: Where the databases place an address
      parameters: [{name: address, in: query, required: true, schema: {type: string}}]
      responses: {"200": {$ref: "#/components/responses/GeoLookup"}, "400": {$ref: "#/components/responses/Problem"}}
  /explain:
    get:
      summary: What a client gets for a name and why
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}}
        - {name: type, in: query, description: default A, schema: {type: string}}
        - {name: client, in: query, required: true, description: "ADDRESS or ADDRESS/LENGTH", schema: {type: string}}
        - {name: resolver, in: query, description: "whose address decides when the client's says nothing about the place; default 127.0.0.1", schema: {type: string}}
      responses: {"200": {$ref: "#/components/responses/Explain"}, "400": {$ref: "#/components/responses/Problem"}}
  /config:
    get: {summary: The intent in force with its defaults, responses: {"200": {$ref: "#/components/responses/Config"}}}
  /config/schema:
    get:
      summary: JSON Schema (2020-12) of a configuration file
      parameters: [{name: kind, in: query, description: default intent, schema: {enum: [intent, node]}}]
      responses: {"200": {$ref: "#/components/responses/ConfigSchema"}}
  /config/validate:
    post:
      summary: Check an intent without applying it
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/yaml: {schema: {type: string}}}}
      responses: {"200": {$ref: "#/components/responses/Validation"}, "413": {$ref: "#/components/responses/Problem"}}
  /intent:
    get:
      summary: "The revision of the intent that is wanted in the cluster, and what is served here"
      responses: {"200": {$ref: "#/components/responses/IntentRevision"}, "422": {$ref: "#/components/responses/Problem"}}
    post:
      summary: "Apply an intent: it is checked as a node would load it, tried on one node and one region, then put in force everywhere; 202 while it is on its way after nine minutes; 409 when expect_rev is not the present revision or another is on its way, 422 blocked for a mass delete, 422 takenback"
      parameters: [{$ref: "#/components/parameters/dryRun"}, {$ref: "#/components/parameters/now"}, {$ref: "#/components/parameters/follow"}, {name: limit, in: query, description: "the most objects, and lines of a file, that diff tells; default 500 and 10", schema: {type: integer, minimum: 1, maximum: 100000}}]
      requestBody: {required: true, description: at most 64 MiB, content: {application/json: {schema: {$ref: "#/components/schemas/IntentProposal"}}}}
      responses: {"200": {$ref: "#/components/responses/IntentChange"}, "202": {$ref: "#/components/responses/IntentChange"}, "400": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "413": {$ref: "#/components/responses/Problem"}, "422": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /intent/history:
    get:
      summary: "Revisions of the intent that can be rolled back to, newest first"
      parameters: [{name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 10000, default: 50}}]
      responses: {"200": {$ref: "#/components/responses/IntentHistory"}, "422": {$ref: "#/components/responses/Problem"}}
  /intent/rollout:
    get:
      summary: "The revision that is on its way, or was last"
      responses: {"200": {$ref: "#/components/responses/Rollout"}, "422": {$ref: "#/components/responses/Problem"}}
  /intent/rollout/abort:
    post:
      summary: "Take back the revision that is on its way; 404 when none is"
      parameters: [{$ref: "#/components/parameters/dryRun"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, properties: {reason: {type: [string, "null"], maxLength: 256}}}}}}
      responses: {"200": {$ref: "#/components/responses/Rollout"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "422": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /intent/diff:
    get:
      summary: "What one revision changed against another; its files have cluster.yaml first, and lines"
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
      description: "A chunk that has a URL with a login needs the role admin."
      responses: {"200": {description: text, content: {text/plain: {schema: {type: string}}}}, "403": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "422": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /intent/rollback:
    post:
      summary: "Apply an earlier revision again, as a new one"
      parameters: [{$ref: "#/components/parameters/dryRun"}, {$ref: "#/components/parameters/now"}, {$ref: "#/components/parameters/follow"}, {name: limit, in: query, description: "the most objects, and lines of a file, that diff tells; default 500 and 10", schema: {type: integer, minimum: 1, maximum: 100000}}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [to], additionalProperties: false, properties: {to: {type: integer, minimum: 1}, expect_rev: {type: [integer, "null"], minimum: 0}, allow_mass_delete: {type: [boolean, "null"]}, reason: {type: [string, "null"], maxLength: 1024}}}}}}
      responses: {"200": {$ref: "#/components/responses/IntentChange"}, "202": {$ref: "#/components/responses/IntentChange"}, "400": {$ref: "#/components/responses/Problem"}, "404": {$ref: "#/components/responses/Problem"}, "409": {$ref: "#/components/responses/Problem"}, "422": {$ref: "#/components/responses/Problem"}, "503": {$ref: "#/components/responses/Problem"}}
  /intent/objects/{kind}/{name}:
    parameters: [{name: kind, in: path, required: true, description: "pools, zones, …; names for dynamic names", schema: {type: string}}, {name: name, in: path, required: true, description: "of names: ZONE/NAME", schema: {type: string}}]
    delete:
      summary: "Take one object out of the operator's text and apply the rest"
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
      summary: "Read the configuration again: whole or not at all; 422 blocked for a mass delete"
      parameters:
        - {$ref: "#/components/parameters/dryRun"}
        - {name: allowMassDelete, in: query, schema: {type: boolean}}
        - {name: limit, in: query, description: "as in POST /intent", schema: {type: integer, minimum: 1, maximum: 100000}}
      responses: {"200": {$ref: "#/components/responses/Reload"}, "422": {$ref: "#/components/responses/Problem"}}
components:
  securitySchemes:
    certificate: {type: mutualTLS, description: "a client certificate with the URI gtm:user/ROLE/NAME or gtm:node/REGION/NAME"}
    cookie: {type: apiKey, in: cookie, name: __Host-gtm-NODE, description: "of a session, set by POST /session; NODE is the node's name"}
    key: {type: apiKey, in: header, name: X-Gtm-Page, description: "the key of the same session"}
    token: {type: http, scheme: bearer, bearerFormat: JWT, description: "an ID token from POST /login/token"}
  parameters:
    pool: {name: pool, in: path, required: true, schema: {type: string}}
    endpoint: {name: endpoint, in: path, required: true, schema: {type: string}}
    region: {name: region, in: path, required: true, schema: {type: string}}
    zone: {name: zone, in: path, required: true, schema: {type: string}}
    group: {name: group, in: path, required: true, schema: {type: string}}
    operation: {name: operation, in: path, required: true, description: "its id, or a group for its present or last one", schema: {type: string}}
    kvPrefix: {name: prefix, in: query, schema: {type: string}}
    kvLimit: {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 64, default: 64}}
    kvPage: {name: page, in: query, description: "`next` of the answer before", schema: {type: string}}
    kvRead: {name: read, in: query, description: "local: from this node's region, perhaps old", schema: {enum: [linearizable, local], default: linearizable}}
    kvMember: {name: member, in: query, description: "only this member or copy, locally", schema: {type: string}}
    kvMinRevision: {name: min_revision, in: query, description: "the answer is not older", schema: {type: integer, minimum: 0}}
    kvId: {name: id, in: query, description: "with the same id a write happens once, for ten minutes at least", schema: {type: string, pattern: "^[A-Za-z0-9_.:-]{1,128}$"}}
    kvAcks: {name: acks, in: query, description: "default: all in a synchronous group", schema: {enum: [all, majority]}}
    kvIfMatch: {name: If-Match, in: header, description: "a key_revision; 0: the key is absent; *: it is there", schema: {type: string}}
    kvIfNoneMatch: {name: If-None-Match, in: header, description: "the key is absent", schema: {const: "*"}}
    now: {name: now, in: query, description: "on all nodes at once; a revision that is on its way is taken back", schema: {type: boolean}}
    follow: {name: follow, in: query, description: "answer 202 as soon as a roll-out has begun: the caller follows GET /intent/rollout", schema: {type: boolean}}
    dryRun: {name: dryRun, in: query, schema: {type: boolean}}
    limit: {name: limit, in: query, description: a page of at most so many items instead of the whole list, schema: {type: integer, minimum: 1, maximum: 10000}}
    after: {name: after, in: query, description: the `next` of the page before, schema: {type: integer, minimum: 0}}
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
              to: {type: [string, "null"], minLength: 1, maxLength: 63, description: "a member, else a region; null = the best"}
              epoch: {type: [integer, "null"], minimum: 1, description: "of the dry run: 409 conflict when another operation came first"}
              plan: {type: [string, "null"], minLength: 1, maxLength: 12, description: "a plan_hash: the gate approval blocks any other plan"}
              override_rules: {type: [array, "null"], items: {type: string}, description: "safety rules that may be broken: role breakglass, and a reason. A rule with people: 2 answers 409 blocked until a second user sends the same request within 15 minutes"}
              force: {type: [boolean, "null"], description: although the primary is not confirmed lost}
              accept_loss: {type: [boolean, "null"], description: although acknowledged writes may be lost}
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
              plan: {type: [string, "null"], description: "of a dry run: refused if what may be lost has changed"}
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
              plan: {type: [string, "null"], description: "of a dry run: refused if what may be lost has changed"}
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
              plan: {type: [string, "null"], description: "of a dry run: refused if what may be lost has changed"}
    Approve:
      required: true
      content:
        application/json:
          schema:
            type: object
            additionalProperties: false
            properties:
              reason: {type: [string, "null"], maxLength: 319}
              to: {type: [string, "null"], minLength: 1, maxLength: 63, description: "a member, else a region; null = the best"}
              epoch: {type: [integer, "null"], minimum: 1, description: "of the dry run: 409 conflict when another operation came first"}
              plan: {type: [string, "null"], minLength: 1, maxLength: 12, description: "a plan_hash: the gate approval blocks any other plan"}
              override_rules: {type: [array, "null"], items: {type: string}, description: "safety rules that may be broken: role breakglass, and a reason. A rule with people: 2 answers 409 blocked until a second user sends the same request within 15 minutes"}
              accept_loss: {type: [boolean, "null"], description: although acknowledged writes may be lost}
    Maintenance: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, required: [maintenance], properties: {maintenance: {type: boolean}, member: {type: string, minLength: 1}, epoch: {type: integer, minimum: 1}, reason: {type: string}}}}}}
    Rebuild: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, required: [member], properties: {member: {type: string, minLength: 1}, epoch: {type: integer, minimum: 1}, reason: {type: string}}}}}}
    Switchover:
      required: true
      content:
        application/json:
          schema:
            type: object
            additionalProperties: false
            properties:
              reason: {type: [string, "null"], maxLength: 319}
              to: {type: [string, "null"], minLength: 1, maxLength: 63, description: "a member, else a region; null = the best"}
              epoch: {type: [integer, "null"], minimum: 1, description: "of the dry run: 409 conflict when another operation came first"}
              plan: {type: [string, "null"], minLength: 1, maxLength: 12, description: "a plan_hash: the gate approval blocks any other plan"}
              override_rules: {type: [array, "null"], items: {type: string}, description: "safety rules that may be broken: role breakglass, and a reason. A rule with people: 2 answers 409 blocked until a second user sends the same request within 15 minutes"}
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
              accept_loss: {type: [boolean, "null"], description: "must be true, but for a dry run"}
              step: {type: [string, "null"], description: "of the dry run: 409 conflict when it stands at another"}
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
              until: {type: [string, "null"], format: date-time, description: the order ends then}
              over_s: {type: [number, "null"], minimum: 0, maximum: 86400, description: "with drain: its share of users falls to nothing in steps over this time; null = at once"}
              override_rules: {type: [array, "null"], items: {type: string}, description: "safety rules that may be broken, by name: role breakglass, with a reason, audited. A rule with people: 2 answers 409 blocked until a second user sends the same request within 15 minutes"}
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
              steps: {type: [array, "null"], items: {type: integer, minimum: 1, maximum: 100}, maxItems: 16, description: "with shift: percent of the users gone after each step, rising; default 10, 50, 100. The first is taken at once"}
              pause_s: {type: [number, "null"], minimum: 1, maximum: 86400, description: "with shift: between two steps; default 30"}
              reason: {type: [string, "null"], maxLength: 500}
              until: {type: [string, "null"], format: date-time, description: all come back then}
              override_rules: {type: [array, "null"], items: {type: string}, description: "safety rules that may be broken, by name: role breakglass, with a reason, audited. A rule with people: 2 answers 409 blocked until a second user sends the same request within 15 minutes"}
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
    SessionsEnd: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: SessionsEnd}, item: {$ref: "#/components/schemas/SessionsEnd"}}}]}}}}
    Peer: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Peer}, item: {$ref: "#/components/schemas/PeerSelf"}}}]}}}}
    PeerSigned: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: PeerSigned}, item: {type: object, required: [print], properties: {print: {type: string}, zones: {type: array, items: {type: object, required: [zone, print], properties: {zone: {type: string}, print: {type: string}}}}}}}}]}}}}
    CertificateList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {required: [secret_keys], properties: {kind: {const: CertificateList}, items: {items: {$ref: "#/components/schemas/CertificateExpiry"}}, secret_keys: {type: array, description: of the nodes that report theirs, items: {$ref: "#/components/schemas/SecretKeyId"}}}}]}}}}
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
    VoteList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {required: [vantages, total, next, history_until], properties: {kind: {const: VoteList}, vantages: {type: array, items: {$ref: "#/components/schemas/Vantage"}}, total: {type: integer, description: of all pages}, history_until: {$ref: "#/components/schemas/Time"}, items: {items: {$ref: "#/components/schemas/Votes"}}}}]}}}}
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
    RecordList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {required: [next], properties: {kind: {const: RecordList}, next: {type: [integer, "null"], description: give it as `after` for the next page; null = that was all}, items: {items: {$ref: "#/components/schemas/Record"}}}}]}}}}
    RecordSetList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: RecordSetList}, items: {items: {$ref: "#/components/schemas/RecordSet"}}}}]}}}}
    RecordChange: {description: done, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: RecordChange}, item: {$ref: "#/components/schemas/RecordChange"}}}]}}}}
    PolicyList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: PolicyList}, items: {items: {$ref: "#/components/schemas/Policy"}}}}]}}}}
    Policy: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Policy}, item: {allOf: [{$ref: "#/components/schemas/Policy"}, {required: [routes]}]}}}]}}}}
    RegionList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: RegionList}, items: {items: {$ref: "#/components/schemas/Region"}}}}]}}}}
    Region: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Region}, item: {$ref: "#/components/schemas/Region"}}}]}}}}
    NodeList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: NodeList}, missing: {type: array, items: {type: object, required: [name, region, state]}, description: "nodes that are not connected to etcd and were not forgotten; as the items, with the state missing"}, items: {items: {type: object, required: [name, region, state, mode, admin, vantage, vantage_why, view, intent, build, api, started, seen_by, unseen_by, unheard, problems], properties: {vantage_why: {type: [string, "null"], description: why it has no vote}, problems: {type: [object, "null"], required: [critical, warning], description: "its own, as it says; null = an earlier version, which does not", properties: {critical: {type: integer}, warning: {type: integer}}}, seen_by: {type: [array, "null"], items: {type: string}, description: "the other nodes that see it; null where nobody can ask (no api.listen, here or there)"}, unseen_by: {type: [array, "null"], items: {type: string}, description: those that do not}, unheard: {type: [array, "null"], items: {type: string}, description: those whose word the node that was asked does not have}}}}}}]}}}}
    Leader: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Leader}, item: {type: object, required: [node, region, fence, since, this_node], properties: {resigned: {type: string, description: who led before}}}}}]}}}}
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
    GroupLag: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: GroupLag}, item: {$ref: "#/components/schemas/GroupLag"}}}]}}}}
    GroupPreflight: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: GroupPreflight}, item: {$ref: "#/components/schemas/GroupPreflight"}}}]}}}}
    GroupTrial: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: GroupTrial}, item: {$ref: "#/components/schemas/GroupTrial"}}}]}}}}
    GroupPlan: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: GroupPlan}, item: {$ref: "#/components/schemas/GroupPlan"}}}]}}}}
    Log: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Log}, item: {type: object, required: [lost, lines], properties: {lost: {type: integer, description: older lines that are not kept any more}, lines: {type: array, items: {type: object, required: [msg], additionalProperties: true}}}}}}]}}}}
    OperationList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: OperationList}, items: {items: {oneOf: [{$ref: "#/components/schemas/Operation"}, {type: object, required: [id, state, why], properties: {state: {const: UNREADABLE}}}]}}}}]}}}}
    Operation: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Operation}, item: {allOf: [{$ref: "#/components/schemas/Operation"}, {required: [steps_dropped, steps, waits_for, ways_out]}]}}}]}}}}
    OperationCertificate: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: OperationCertificate}, item: {$ref: "#/components/schemas/OperationCertificate"}}}]}}}}
    OperationChange: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: OperationChange}, item: {$ref: "#/components/schemas/OperationChange"}}}]}}}}
    PlanList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: PlanList}, items: {items: {$ref: "#/components/schemas/Plan"}}}}]}}}}
    Plan: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Plan}, item: {$ref: "#/components/schemas/Plan"}}}]}}}}
    PlanEvaluationList: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: PlanEvaluationList}, items: {items: {$ref: "#/components/schemas/PlanEvaluation"}}}}]}}}}
    PlanEvaluation: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: PlanEvaluation}, item: {$ref: "#/components/schemas/PlanEvaluation"}}}]}}}}
    PlanRunChange: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: PlanRunChange}, item: {$ref: "#/components/schemas/PlanRunChange"}}}]}}}}
    MemberChange: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: MemberChange}, item: {$ref: "#/components/schemas/MemberChange"}}}]}}}}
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
    Rollout: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Rollout}, item: {$ref: "#/components/schemas/Rollout"}}}]}}}}
    IntentChange: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: IntentChange}, item: {$ref: "#/components/schemas/IntentChange"}}}]}}}}
    IntentBlobs: {description: one, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: IntentBlobs}, item: {$ref: "#/components/schemas/IntentBlobs"}}}]}}}}
    IntentHistory: {description: list, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ListEnvelope"}, {properties: {kind: {const: IntentHistory}, items: {items: {$ref: "#/components/schemas/IntentSummary"}}}}]}}}}
    Reload: {description: done, content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/ItemEnvelope"}, {properties: {kind: {const: Reload}, item: {$ref: "#/components/schemas/Reload"}}}]}}}}
  schemas:
    ListEnvelope:
      type: object
      required: [apiVersion, kind, revision, items]
      properties: {apiVersion: {const: gtm/v1}, kind: {type: string}, revision: {type: integer}, items: {type: array}, next: {type: [integer, "null"], description: "with ?limit: give it as `after` for the next page; null = that was all"}}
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
        ends: {type: [string, "null"], format: date-time, description: "of the session, the certificate or the token; null = never"}
        actions: {type: boolean, description: ui.actions of this node}
        key: {type: string, description: "only from POST: the value of X-Gtm-Page from now on"}
    Link:
      type: object
      required: [url, address, address_certified, name, role, ends]
      properties:
        url: {type: [string, "null"], description: "https://ADDRESS/#link=TOKEN; null in a dry run"}
        address: {type: string}
        address_certified: {type: boolean, description: "the node's certificate names that host; else a browser warns"}
        name: {type: string}
        role: {enum: [viewer, operator, admin], description: "the maker's, at most admin"}
        ends: {type: [string, "null"], format: date-time, description: "of the link; null in a dry run"}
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
        ticket: {type: string, description: "a secret that the client keeps until POST /login/session"}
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
    Logout:
      type: object
      required: [revoked]
      properties:
        revoked: {type: boolean, description: "false = the provider has no endpoint for revocation"}
    SessionsEnd:
      type: object
      required: [ended, dry_run]
      properties:
        ended: {type: integer, description: links and sessions}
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
        refusal: {enum: [no_rule, late, unavailable, malformed, no_zone, outside, no_name, has_name, no_set, has_set, steered, of_file, other_owner, clash, reserved, closed, too_much], description: of a change of record sets}
        step: {type: integer, description: "with refusal: its place in `changes`, from 0"}
        plan: {type: object, description: "of a move that is blocked: its plan as it is now"}
        blockedBy: {type: array, items: {type: string}, description: "with code blocked: the safety rules, or gates, that refuse"}
        gates: {type: array, items: {$ref: "#/components/schemas/Gate"}}
        rules: {type: array, items: {$ref: "#/components/schemas/Verdict"}}
    Diagnostic:
      type: object
      required: [severity, file, line, column, message]
      properties: {severity: {enum: [error, warning, note]}, file: {type: string}, line: {type: integer}, column: {type: integer}, width: {type: integer}, message: {type: string}}
    AuditEntry:
      type: object
      required: [seq, at]
      description: "as it is kept, with `at`; one that cannot be read has only seq, at and damaged"
      properties:
        v: {type: integer}
        seq: {type: integer}
        time: {type: integer, description: "Unix time, ms"}
        at: {$ref: "#/components/schemas/Time"}
        who: {type: [string, "null"]}
        role: {type: [string, "null"], description: "of the certificate; local = over the socket"}
        node: {type: [string, "null"], description: that was asked}
        verb: {type: [string, "null"]}
        subject: {type: [string, "null"]}
        why: {type: [string, "null"]}
        before: {type: [string, "null"], description: "a text, usually JSON; cut at 4,096 bytes"}
        after: {type: [string, "null"]}
        before_sha256: {type: string, description: of all of a text that was cut}
        after_sha256: {type: string}
        prev: {type: string, description: the hash of the entry before it}
        hash: {type: string}
        damaged: {const: true}
    AuditCheck:
      type: object
      required: [sound, first, last, hash, error, wrong, checked]
      properties:
        sound: {type: boolean}
        first: {type: integer, description: 0 = there are no entries}
        last: {type: integer, description: that was found sound}
        hash: {type: [string, "null"], description: "of the newest entry: kept elsewhere it shows that nobody made the chain anew"}
        error: {type: [string, "null"]}
        wrong: {type: [integer, "null"], description: "the first entry that is wrong or missing; null = none, or the head"}
        checked: {$ref: "#/components/schemas/Time", description: when all entries were read last}
    PeerCopy:
      type: object
      required: [node, cluster, id, before, epoch, revision, intent, view, audit, audit_hash, follows, refuses, was_ahead, at_work, nodes]
      properties:
        node: {type: string}
        cluster: {type: string, description: "etcd's cluster id"}
        id: {type: string, description: "of the store in this epoch; empty: there is no copy"}
        before: {type: array, description: "the stores that it has followed, at most 16", items: {type: object, required: [id, revision], properties: {id: {type: string}, revision: {type: integer}}}}
        epoch: {type: integer}
        revision: {type: integer}
        intent: {type: integer}
        view: {type: integer}
        audit: {type: integer}
        audit_hash: {type: string}
        follows: {type: boolean}
        refuses: {type: boolean}
        was_ahead: {type: boolean, description: it has refused an older state of its own store}
        at_work: {type: boolean, description: it is recovering the store}
        changed_ms_ago: {type: integer}
        heard_ms_ago: {type: integer}
        nodes: {type: object, description: "those that it knows, by name", additionalProperties: {type: object, properties: {region: {type: string}, api: {type: string}}}}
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
        epoch: {type: integer, description: the new one}
        plan: {type: string}
        copies:
          type: array
          description: "this node's first; the last is what etcd has"
          items:
            type: object
            required: [node, standing, why]
            properties: {node: {type: string}, standing: {enum: [not reached, gtmd too old, damaged, heard, empty, another cluster, older, diverged, newest]}, why: {type: [string, "null"]}, cluster: {type: string}, id: {type: [string, "null"]}, epoch: {type: integer}, revision: {type: integer}, intent: {type: integer}, audit: {type: integer}, changed: {$ref: "#/components/schemas/Time"}, heard: {$ref: "#/components/schemas/Time"}}
        has: {type: array, items: {type: object, required: [what, count], properties: {what: {type: string}, count: {type: integer}}}}
        missing: {type: array, items: {type: string}}
        afterwards: {type: array, description: what becomes of groups and open operations, items: {type: string}}
        commands: {type: array, description: "no_etcd: how to start an empty one", items: {type: object, required: [member, command], properties: {member: {type: string}, command: {type: string}}}}
    Snapshot:
      type: object
      properties:
        store_revision: {type: integer}
        more: {type: integer, description: losses that are not listed}
        lost:
          type: array
          description: "what was done after the backup, as this node knows it, and is not in etcd"
          items:
            type: object
            required: [subject, was, now, owner, reason, since]
            properties: {subject: {type: string, description: "an order's key, intent/REVISION, records/ZONE, fleet/FLEET, or audit"}, was: {type: string}, now: {type: string}, can_keep: {type: boolean, description: "in a dry run: with keep it is written back"}, kept: {type: boolean}, owner: {type: [string, "null"]}, reason: {type: [string, "null"]}, since: {$ref: "#/components/schemas/Time"}}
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
        not_ready: {type: [string, "null"], description: "why /readyz says 503; null while it says 200"}
        started_at: {$ref: "#/components/schemas/Time"}
        uptime_seconds: {type: number}
        cluster: {$ref: "#/components/schemas/ClusterStatus"}
        revision: {type: integer, description: rises with every change of the answers}
        intent: {type: object, required: [path, sha256, loaded_at], properties: {path: {type: string}, sha256: {type: string}, loaded_at: {$ref: "#/components/schemas/Time"}}}
        kept:
          type: object
          description: what this node could go back to after a crash
          required: [intents, stepped_back, on_probation]
          properties:
            stepped_back: {type: integer, description: "of intent, zones, tables and geography: how many are held at an earlier version"}
            on_probation: {type: integer, description: how many are in force and not good yet}
            intents:
              type: array
              items:
                type: object
                required: [rev, print, state, in_force, since, death]
                properties:
                  rev: {type: integer, description: 0 on a standalone node}
                  print: {type: string, description: "tells versions apart; on a standalone node the first 16 digits of the file's SHA-256"}
                  state: {enum: [good, probation, kept, suspect], description: "good: served for ten minutes; probation: in force, not yet so long; kept: replaced before that; suspect: gtmd died after loading it"}
                  in_force: {type: boolean}
                  since: {$ref: "#/components/schemas/Time"}
                  death: {type: [string, "null"], description: "of a suspect: when and how"}
        endpoints: {$ref: "#/components/schemas/EndpointCounts"}
        pools: {$ref: "#/components/schemas/HealthCounts"}
        regions: {$ref: "#/components/schemas/HealthCounts"}
        groups: {allOf: [{$ref: "#/components/schemas/HealthCounts"}, {required: [operations], properties: {operations: {type: integer, description: that run or are PARKED}, approvals: {type: integer}, maintenance: {type: integer}}}]}
        zones: {type: integer}
        secondaries: {type: object, required: [total, not_fresh], properties: {total: {type: integer}, not_fresh: {type: integer, description: "no copy yet, expired, or no primary answered last"}}}
        problems: {type: object, description: "those of /problems, with other nodes'", required: [critical, warning, note, total], properties: {critical: {type: integer}, warning: {type: integer}, note: {type: integer}, total: {type: integer}}}
        dns:
          type: object
          required: [queries_total, queries_per_second, dropped_total, truncated_total, servfail_total, tcp_clients, rate_limited_per_second, listen, tls_listen]
          properties: {queries_total: {type: integer}, queries_per_second: {type: number, description: mean of the last ten seconds}, dropped_total: {type: integer}, truncated_total: {type: integer}, servfail_total: {type: integer}, tcp_clients: {type: integer}, rate_limited_per_second: {type: number}, listen: {type: array, items: {type: string}}, tls_listen: {type: array, items: {type: string}}}
        geo: {type: object, required: [loaded, databases, built_at, age_seconds, error], properties: {loaded: {type: boolean}, databases: {type: integer}, built_at: {$ref: "#/components/schemas/Time"}, age_seconds: {type: [number, "null"]}, error: {type: [string, "null"]}}}
        memory: {type: object, required: [rss_bytes], properties: {rss_bytes: {type: integer}}}
    GroupLag:
      type: object
      required: [step_seconds, until, members]
      properties:
        step_seconds: {type: integer}
        until: {$ref: "#/components/schemas/Time", description: "the end of the last step, which is under way"}
        members:
          type: array
          items:
            type: object
            required: [name, lag_seconds]
            properties:
              name: {type: string}
              lag_seconds: {type: array, minItems: 120, maxItems: 120, description: "the worst of each step, oldest first; null = not known, or it was the primary", items: {type: [number, "null"], minimum: 0}}
    GroupPreflight:
      type: object
      required: [group, ready, verdict, proofs, findings]
      properties:
        group: {type: string}
        ready: {type: boolean, description: "nothing blocks"}
        verdict: {enum: [ok, note, warning, blocks], description: "the worst"}
        proofs: {type: array, items: {$ref: "#/components/schemas/GroupCheck"}}
        findings: {type: array, items: {$ref: "#/components/schemas/GroupCheck"}}
    GroupTrial:
      type: object
      required: [group, trial]
      properties:
        group: {type: string}
        trial: {type: [integer, "null"], description: "its revision; null: there is none. All that follows comes only with a GET of one"}
        primary: {type: [string, "null"], description: "null: the adoption is refused"}
        silent: {$ref: "#/components/schemas/MemberTexts", description: "agents that have not answered yet"}
        refusals: {$ref: "#/components/schemas/MemberTexts"}
        changes: {$ref: "#/components/schemas/MemberTexts"}
        after_restart: {$ref: "#/components/schemas/MemberTexts"}
        proofs: {type: array, items: {$ref: "#/components/schemas/GroupCheck"}}
        findings: {type: array, items: {$ref: "#/components/schemas/GroupCheck"}}
    MemberTexts:
      type: array
      items: {type: object, required: [member, text], properties: {member: {type: [string, "null"], description: "null: the whole group"}, text: {type: string}}}
    GroupCheck:
      type: object
      required: [name, member, verdict, found, cost, mend, takes]
      properties:
        name: {type: string}
        member: {type: [string, "null"], description: "null: a proof"}
        verdict: {enum: [ok, note, warning, blocks]}
        found: {type: string}
        cost: {type: [string, "null"]}
        mend: {type: [string, "null"]}
        takes: {enum: [reload, restart, null]}
    Group:
      type: object
      required: [name, state, health, why, epoch, timeline, since, writer, named, automatic, acks, voters, seal, settled, failover_needs, lossless, operation, members]
      properties:
        name: {type: string}
        state: {enum: [ACTIVE, HANDING, SEALING, PROMOTING, WAITING, UNREADABLE], description: "WAITING: not in the store, or not founded"}
        health: {enum: [up, degraded, down, unknown], description: "down: no write is acknowledged"}
        why: {type: [string, "null"], description: "it is not up"}
        epoch: {type: [integer, "null"]}
        timeline: {type: [integer, "null"]}
        since: {$ref: "#/components/schemas/Time"}
        writer: {type: [string, "null"], description: "null unless ACTIVE"}
        named: {type: [string, "null"], description: "whom the writer's name answers"}
        automatic: {type: boolean}
        acks: {type: [integer, "null"], description: "how many of the voters a write waits for"}
        voters: {type: array, items: {type: string}}
        seal: {$ref: "#/components/schemas/Quorum", description: "what a failover relies on"}
        settled: {type: boolean, description: "the primary is set to acks and voters, and the seal is the same"}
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
              member: {type: [string, "null"], description: "to which it sent its clients at its last report"}
              paused: {type: boolean}
              reported: {$ref: "#/components/schemas/Time"}
              trouble: {type: [string, "null"], description: "why its clients may not follow a move"}
        lineage: {type: array, items: {$ref: "#/components/schemas/Epoch"}, description: "of the last 20 epochs, oldest first"}
        driver: {type: [string, "null"], description: "postgresql, redis, exec or patroni. Of all but the first, `timeline` is a generation; of Redis and exec a position is a number"}
        mode: {enum: [synchronous, asynchronous, null]}
        failover_mode: {enum: [auto, approve, manual, null]}
        strict: {type: [boolean, "null"]}
        on_store_loss: {enum: [keep, promise, fence, null], description: "as it acts"}
        awaits_approval: {type: boolean}
        targets: {type: object, properties: {rpo_seconds: {type: [number, "null"]}, rto_seconds: {type: [number, "null"]}}}
        exposure_seconds: {type: [number, "null"], description: "age of the oldest acknowledged write that only the primary holds"}
        outage_so_far_seconds: {type: [number, "null"], description: "since the last sign of life of a primary that is lost"}
        last: {type: object, properties: {outage_seconds: {type: [number, "null"], description: "of the last failover"}}}
        loss: {$ref: "#/components/schemas/LostWrites"}
        kv: {$ref: "#/components/schemas/KvGroup"}
    KvGroup:
      type: object
      description: "Only with driver kv. The group's `members` are empty then, its writer is etcd's leader, its epoch etcd's term"
      required: [runs, acks, leader, leader_region, term, revision, quota_bytes, members]
      properties:
        runs: {type: boolean, description: "on this node"}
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
              revision: {type: [integer, "null"], description: "of a copy: the group's, of the class that is furthest behind"}
              lag_seconds: {type: [number, "null"], description: "this and the rest: only of copies"}
              dead_letters: {type: [integer, "null"]}
              fed_by: {type: [string, "null"], description: "the node that wrote its cursor last"}
              classes: {type: array, items: {type: object, properties: {prefix: {type: string}, revision: {type: [integer, "null"]}, lag_seconds: {type: [number, "null"]}}}}
    KvPair:
      type: object
      required: [key]
      properties:
        key: {type: [string, "null"], description: "null: it is no text, see key_base64"}
        key_base64: {type: string}
        value: {type: [string, "null"], description: "null: it is no text, see value_base64"}
        value_base64: {type: string}
        key_revision: {type: [integer, "null"], description: "of its last change, for If-Match; null from a copy"}
    KvRead:
      type: object
      required: [revision, read, member, age_seconds]
      properties:
        revision: {type: integer, description: "of the group: what it was then is the answer"}
        read: {enum: [linearizable, local, copy]}
        member: {type: string}
        age_seconds: {type: [number, "null"], description: "of a copy: so long ago the group had nothing newer"}
    KvKey: {allOf: [{$ref: "#/components/schemas/KvRead"}, {$ref: "#/components/schemas/KvPair"}]}
    KvKeys:
      allOf:
        - {$ref: "#/components/schemas/KvRead"}
        - required: [keys, next]
          properties:
            keys: {type: array, description: "dead letters have bytes, since and why instead of a value", items: {$ref: "#/components/schemas/KvPair"}}
            next: {type: [string, "null"], description: "give it as `page`; null: that was all"}
            dead_letters: {type: boolean, description: "the copy has refused keys of this range: they are missing, or old"}
    KvWrite:
      type: object
      required: [key, revision, text]
      properties:
        key: {type: string}
        revision: {type: integer}
        text: {type: string, description: "committed, not yet in ap-south"}
        id: {type: string}
        repeated: {type: boolean, description: "an earlier request with this id made it"}
        deleted: {type: [boolean, "null"], description: "of a delete: the key was there; null: not known any more"}
        acks: {enum: [all, majority]}
        not_yet_in: {type: [array, "null"], items: {type: string}, description: "regions in which it was not seen; null: nobody looked"}
        key_revision: {type: integer, description: "of a dry run: the key's now; 0: it is absent"}
    KvChanges:
      type: object
      required: [revision, changes]
      properties:
        revision: {type: integer, description: "everything up to it has been told: the next `after`"}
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
        node: {type: [string, "null"], description: "of its agent"}
        agent: {enum: [heard, silent, never, unknown], description: "unknown: this node does not hear etcd"}
        reported: {$ref: "#/components/schemas/Time"}
        role: {enum: [primary, standby, stopped, starting, empty, unknown], description: "unknown unless its agent is heard"}
        last_role: {type: [string, "null"], description: "of its last report, however old"}
        last_position: {type: [string, "null"], description: "the same"}
        voter: {type: boolean}
        async: {type: boolean}
        leaving: {type: boolean}
        sound: {type: [boolean, "null"], description: "its data is the group's"}
        sealed: {type: [boolean, "null"]}
        timeline: {type: [integer, "null"]}
        position: {type: [string, "null"], description: "0/3000148"}
        upstream: {type: [string, "null"]}
        stream: {enum: [streaming, stalled, sealed, none, unknown, null], description: "null of a primary"}
        connected: {type: [boolean, "null"], description: "as the primary says; when false, the lags are lower bounds"}
        lag_seconds: {type: [number, "null"], description: "age of the oldest write that it has not replayed; null = unknown"}
        lag_bytes: {type: [number, "null"]}
        flush_lag_seconds: {type: [number, "null"], description: "the same of what is not on its disk"}
        flush_lag_bytes: {type: [number, "null"]}
        doing: {type: [string, "null"], description: "rewind, rebuild, …"}
        percent: {type: [integer, "null"]}
        trouble: {type: [string, "null"], description: "of its last report, as advice and tail"}
        advice: {type: [string, "null"]}
        tail: {oneOf: [{$ref: "#/components/schemas/Tail"}, {type: "null"}], description: "what it had written that the group does not have"}
        maintenance: {type: boolean}
        rebuilt: {type: boolean, description: "its agent has made a copy since the last rebuild was ordered"}
        rebuilding: {type: boolean, description: "by an operator's word"}
        braked: {type: [boolean, "null"], description: "of a primary: who starts it gets a standby. Null with the drivers exec and patroni"}
        guarded: {type: [boolean, "null"]}
        guard_trouble: {type: [string, "null"], description: "why no guard holds it, where one should"}
        client_rules: {enum: [same, differ, accepted, unknown, null], description: "whether this standby would let the primary's clients in; null for the primary, and for drivers other than postgresql"}
    Tail:
      type: object
      required: [kept, bytes, transactions, tables, folder]
      properties:
        kept: {$ref: "#/components/schemas/Time"}
        bytes: {type: integer}
        transactions: {type: integer}
        tables: {type: [string, "null"]}
        folder: {type: [string, "null"], description: "on the host of its agent"}
    Epoch:
      type: object
      required: [epoch, member, timeline, floor, since, operation]
      properties:
        epoch: {type: integer}
        member: {type: [string, "null"]}
        timeline: {type: [integer, "null"]}
        floor: {type: [string, "null"], description: "all that was acknowledged before lies within it"}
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
        gates: {type: array, items: {$ref: "#/components/schemas/Gate"}, description: "its own, and the safety rules on its users"}
        blocked_by: {type: array, items: {type: string}}
        users: {type: object, properties: {order: {enum: [drain, auto, null]}, over_seconds: {type: number}, effects: {type: array, description: as in AdminChange}, effects_more: {type: integer}, serving_before: {type: integer}, serving_after: {type: integer}}}
        groups: {type: array, items: {$ref: "#/components/schemas/RegionGroup"}}
        plan: {type: string, description: "lossless, or a hash of what its groups risk"}
    LostWrites:
      type: [object, "null"]
      description: "of the group's last failover that may have lost acknowledged writes"
      properties:
        operation: {type: string}
        member: {type: string, description: "the old primary"}
        forecast_seconds: {type: [number, "null"], description: "at most"}
        back: {type: boolean}
        transactions: {type: [integer, "null"], description: "counted when it came back with a tail"}
        bytes: {type: [integer, "null"]}
        text: {type: string}
    GroupPlan:
      type: object
      required: [group, kind, dry_run, epoch, from, to, gates, blocked_by, steps, forecast, failover_needs, operation]
      properties:
        group: {type: string}
        kind: {enum: [failover, switchover]}
        dry_run: {type: boolean}
        epoch: {type: [integer, "null"], description: "before it"}
        from: {type: [string, "null"]}
        to: {type: [string, "null"], description: "as things stand"}
        gates: {type: array, items: {$ref: "#/components/schemas/Gate"}}
        blocked_by: {type: array, items: {type: string}}
        steps: {type: array, items: {$ref: "#/components/schemas/PlannedStep"}}
        forecast: {$ref: "#/components/schemas/Forecast"}
        failover_needs: {type: string}
        operation: {type: [string, "null"], description: "that was begun"}
        outage_so_far_seconds: {type: [number, "null"], description: "since the last sign of life of a primary that is lost"}
        accepts_loss: {type: boolean, description: "it rests on accept_loss"}
        unfenced: {type: boolean, description: "nothing proves that the old primary stops"}
        plan_hash: {type: [string, "null"], description: "changes with the epoch, the voters, the target asked for, a proof, or a fifth more of loss"}
        approves: {type: [string, "null"], description: "the operation that asks for this"}
        plan: {type: object, description: "of why, while an approval is awaited: the GroupPlan to approve"}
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
        outage_seconds: {type: [number, "null"], description: "from the claim until writes are acknowledged"}
        lossless: {type: boolean, description: "no acknowledged write can be lost"}
        loses: {type: [string, "null"], description: "what is lost although the new primary has all acknowledged WAL, such as unlogged tables or logical slots"}
        keeps_all_else: {type: boolean, description: "no acknowledged write can be lost apart from what `loses` names"}
        loss_bytes: {type: [number, "null"], description: "at the primary's last report; null = unknown"}
        may_use_rpo: {type: boolean, description: "if its proof fails, it may lose up to targets.rpo without asking again"}
        loss_seconds: {type: [number, "null"], description: "at most the writes of so long; null = unknown"}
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
            audit_after: {type: integer, description: "where in the chain to look for its beginning"}
            audit_ends_after: {type: integer, description: "and for its end"}
            operation: {type: object, description: "its document in the journal"}
            records: {type: array, items: {type: object}, description: "for each change of who may write: at_ms, node, spec, own, sync, members, votes as they were read, and `then`, the new own"}
        audit: {type: array, items: {type: string}, description: "entries as they stand, up to that of its end"}
    Operation:
      type: object
      required: [id, kind, subject, state, step, by, reason, automatic, accept_loss, owner, from, to, why, began, ended, seconds]
      properties:
        id: {type: string}
        kind: {type: string, description: "failover, switchover, shift, evacuation, failback, drill, plan; later versions may have others"}
        parent: {type: [string, "null"], description: "the operation of a region, or the drill, that began it"}
        groups: {type: array, items: {$ref: "#/components/schemas/RegionGroup"}, description: "of an evacuation or failback; not in lists"}
        plan_steps: {type: array, items: {$ref: "#/components/schemas/PlanRunStep"}, description: "of the run of a plan; not in lists"}
        approval: {$ref: "#/components/schemas/PlanEvaluation", description: "while such a run asks: the steps that a yes lets begin"}
        skippable: {type: array, items: {type: string}, description: "its steps that stand"}
        subject: {type: string}
        state: {enum: [RUNNING, PARKED, DONE, ABORTED]}
        step: {type: string, description: "the present, or last, one"}
        by: {type: [string, "null"]}
        reason: {type: [string, "null"]}
        automatic: {type: boolean}
        accept_loss: {type: boolean, description: "it may go on without its proof; false again once a promotion has used that, which `with` then says"}
        loses: {type: [string, "null"], description: "what a move left behind, as in its forecast"}
        with: {type: [string, "null"], description: "the steps and pause of a shift; a loss that was accepted"}
        owner: {type: [string, "null"], description: "the node that moved it last"}
        from: {type: [string, "null"]}
        to: {type: [string, "null"]}
        why: {type: [string, "null"], description: "it is PARKED or ABORTED"}
        began: {$ref: "#/components/schemas/Time"}
        ended: {$ref: "#/components/schemas/Time"}
        seconds: {type: number}
        trace_id: {type: [string, "null"], description: "32 hex digits; null on a node without `traces`; not in lists"}
        steps_dropped: {type: integer}
        steps: {type: array, items: {$ref: "#/components/schemas/Step"}}
        waits_for: {type: [string, "null"]}
        ways_out: {type: array, items: {$ref: "#/components/schemas/WayOut"}, description: "of one that is PARKED"}
        plan: {$ref: "#/components/schemas/GroupPlan", description: "while it waits for an approval: gates and forecast"}
        plan_hash: {type: [string, "null"]}
        asks_because: {type: [string, "null"]}
        loss: {$ref: "#/components/schemas/LostWrites"}
    Step:
      type: object
      required: [name, does, began, ended, seconds, found]
      properties:
        name: {type: string}
        does: {type: [string, "null"]}
        began: {$ref: "#/components/schemas/Time"}
        ended: {$ref: "#/components/schemas/Time"}
        seconds: {type: number}
        found: {type: [string, "null"], description: "the evidence on which it ended"}
    Plan:
      type: object
      required: [name, version, parameters, steps_count, state, why, evaluated, running]
      properties:
        name: {type: string}
        version: {type: string, description: "a hash of the plan"}
        parameters: {type: array, items: {type: string}}
        steps_count: {type: integer}
        state: {enum: [green, unknown, red], description: "of the last evaluation that gtm made by itself"}
        why: {type: [string, "null"]}
        evaluated: {$ref: "#/components/schemas/Time"}
        running: {type: [string, "null"], description: "the id of its operation"}
        steps: {type: array, items: {type: object}, description: "as they are configured, with kind and usual_seconds; not in lists"}
    PlanEvaluation:
      type: object
      required: [plan, version, with, step, state, why, forecast_seconds, steps, plan_hash]
      properties:
        plan: {type: string}
        version: {type: string}
        with: {type: object, additionalProperties: {type: string}}
        step: {type: [string, "null"], description: "the approve whose later steps these are; null: all steps"}
        state: {enum: [green, unknown, red]}
        why: {type: [string, "null"]}
        forecast_seconds: {type: number, description: "the longest way through it, without steps whose time is not known"}
        plan_hash: {type: string, description: "of version, values and forecast"}
        dry_run: {type: boolean}
        operation: {type: [string, "null"]}
        refused: {type: [string, "null"], description: "of a dry run: why it would not begin"}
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
              region: {type: [string, "null"], description: "that a shift or capacity is about"}
              room: {enum: [comes, lacks, null], description: "where room is missing: whether fleets can start it"}
              forecast_seconds: {type: [number, "null"]}
              changes: {type: [string, "null"], description: "what the step changes when it runs; null: nothing, or a parameter has no value"}
              way_back: {type: [string, "null"], description: "null: it changes nothing"}
              left_out: {type: [string, "null"], description: "why a drill only forecasts it"}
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
        usual_seconds: {type: [number, "null"], description: "the P75 of its history"}
        slow: {type: boolean, description: "it has taken longer than that"}
        operation: {type: [string, "null"], description: "of a switchover"}
    PlanRunChange:
      type: object
      required: [operation, subject, step, verb, dry_run, cost]
      properties:
        operation: {type: string}
        subject: {type: string}
        step: {type: string, description: "of the operation"}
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
        text: {type: string, description: "what it costs, or why it is not possible"}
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
        drill: {type: string, description: "of a drill: its name"}
        parked: {type: boolean, description: "of a drill: it was PARKED, and now stops waiting"}
        warning: {type: [string, "null"], description: "of a shift on a standalone node: in force, but not saved, so the journal does not show it yet"}
    DrillLevel: {enum: [evaluate, dry_run, isolated, drain, switchover, fault]}
    DrillOutcome: {enum: [PASS, FAIL, ABORTED, INCONCLUSIVE, PRECHECK_FAILED, CAPACITY_FAILED, null], description: "null: nothing speaks against it so far"}
    Drill:
      type: object
      required: [name, level, plan, region, schedule, next, held_why, overdue, last_pass, running, runs]
      properties:
        name: {type: string}
        level: {$ref: "#/components/schemas/DrillLevel"}
        plan: {type: [string, "null"]}
        region: {type: [string, "null"], description: "next: all in turn"}
        next_region: {type: [string, "null"]}
        schedule: {type: [string, "null"]}
        timezone: {type: [string, "null"]}
        calendar: {type: [string, "null"]}
        duration_ms: {type: integer}
        next: {type: [string, "null"], format: date-time}
        held_why: {type: [string, "null"], description: why the next slot will not run}
        overdue: {type: boolean}
        overdue_at: {type: [string, "null"], format: date-time}
        last_pass: {type: [string, "null"], format: date-time}
        passes:
          type: object
          description: "the last pass of each region/NAME and group/NAME, the newest first; at most 200"
          additionalProperties: {type: object, properties: {level: {$ref: "#/components/schemas/DrillLevel"}, duration_ms: {type: integer, description: "0: nothing was moved"}, at: {type: string, format: date-time}}}
        missed: {type: [string, "null"], format: date-time, description: the last slot that was missed}
        running: {type: [string, "null"], description: the id of the run that goes on}
        step: {type: [string, "null"]}
        runs: {type: array, items: {$ref: "#/components/schemas/DrillRun"}, description: newest first}
    DrillRun:
      type: object
      required: [id, outcome, verdict, began, ended]
      properties:
        id: {type: string}
        outcome: {$ref: "#/components/schemas/DrillOutcome"}
        verdict: {type: [string, "null"]}
        level: {$ref: "#/components/schemas/DrillLevel"}
        region: {type: [string, "null"]}
        began: {type: [string, "null"], format: date-time}
        ended: {type: [string, "null"], format: date-time}
        outage_ms: {type: [number, "null"], description: the upper end of its interval}
        target_ms: {type: [number, "null"]}
        noted: {type: boolean, description: "it has notes or signatures; only where one drill is asked for"}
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
        region: {type: string, description: "instead of the drill's own"}
        duration_s: {type: number, minimum: 1, maximum: 86400, description: "instead of the drill's own"}
        reason: {type: [string, "null"], maxLength: 319}
    DrillStart:
      type: object
      required: [operation, drill]
      properties: {operation: {type: string, description: also the id of its report}, drill: {type: string}}
    DrillAbort:
      type: object
      additionalProperties: false
      properties:
        drill: {type: string, description: "only if it is this drill, or the run with this id"}
        reason: {type: [string, "null"], maxLength: 319}
    DrillReport:
      type: object
      description: "It grows while the run goes on, and never changes once `ended` is set. That of a dry run has no id. null is unknown."
      required: [v, drill, level, outcome, checks]
      properties:
        v: {type: integer}
        id: {type: [string, "null"]}
        drill: {type: string}
        level: {$ref: "#/components/schemas/DrillLevel"}
        plan: {type: [string, "null"]}
        region: {type: [string, "null"]}
        scheduled: {type: [string, "null"], format: date-time, description: "its slot; null: by hand"}
        by: {type: [string, "null"]}
        reason: {type: [string, "null"]}
        began: {type: [string, "null"], format: date-time}
        ended: {type: [string, "null"], format: date-time}
        outcome: {$ref: "#/components/schemas/DrillOutcome"}
        verdict: {type: [string, "null"], description: one sentence with its number}
        step: {type: [string, "null"]}
        waits: {type: [string, "null"]}
        config: {type: object, description: the drill as the intent had it}
        config_sha256: {type: [string, "null"], description: of the whole intent}
        own_plan: {type: boolean}
        no_users: {type: boolean, description: "level switchover in a region without endpoints: only writers move"}
        duration_ms: {type: integer, description: that was ordered}
        version: {type: string}
        next_due: {type: [string, "null"], format: date-time}
        checks:
          type: array
          items: {type: object, required: [step, name, ok, text], properties: {step: {type: string}, name: {type: string}, ok: {type: [boolean, "null"]}, text: {type: string}}}
        measures:
          type: array
          items:
            type: object
            required: [what, unit, target, actual, ok]
            properties:
              what: {type: string}
              unit: {type: string, description: "ms, rows, bytes, requests, %"}
              target: {type: [number, "null"]}
              actual: {type: [number, "null"]}
              at_least: {type: [number, "null"], description: where actual is the upper end of an interval}
              forecast: {type: [number, "null"]}
              ok: {type: [boolean, "null"]}
        timeline:
          type: array
          items: {type: object, required: [step], properties: {step: {type: string}, began: {type: [string, "null"], format: date-time}, ended: {type: [string, "null"], format: date-time}, took_ms: {type: [number, "null"]}, found: {type: [string, "null"]}}}
        scouts:
          type: [object, "null"]
          properties:
            interval_ms: {type: number}
            names: {type: array, items: {type: string}}
            requests: {type: [number, "null"]}
            failed: {type: [number, "null"]}
            outage_ms: {type: [object, "null"], properties: {from: {type: [number, "null"]}, to: {type: [number, "null"]}}}
            unanswered: {type: boolean, description: "an outage went on at the end: `to` is how long it had been"}
            whole: {type: boolean, description: "false: a vantage came late, or fell silent"}
            ttl_ms: {type: [number, "null"], description: the longest of the names}
            resolver: {type: [string, "null"]}
            baseline_in_region: {type: [number, "null"], description: "of the baseline's answers, the share that the left region gave"}
            left_after_ms: {type: [number, "null"], description: "from the step leave to the region's last answer; null: some stayed"}
            tail: {type: [object, "null"], description: "{of, before, share, remaining, for_ms, goes_on}: what the region still got after the TTL, by load reports and capacity.load; remaining is compared with max_remaining"}
            tail_unseen: {type: [string, "null"], description: why a source in capacity.load did not show what the region still got}
            phases: {type: array, description: "{phase, vantages: [{node, region (whose user it played), resolver, requests, failed, outage_ms, p50_ms, worst_ms, answered_by, last_error}]}"}
        not_exercised: {type: array, items: {type: string}}
        last_runs: {type: array, items: {$ref: "#/components/schemas/DrillRun"}}
        parts: {type: object, description: "what each part noted, and its way back; a part's `tables` ({title, rows}) are for people"}
        sha256: {type: [string, "null"], description: "of the stored text, which is this object without sha256, notes and white space"}
        notes: {type: [array, "null"], items: {$ref: "#/components/schemas/DrillNote"}, description: "null: they cannot be read"}
    DrillNote:
      type: object
      required: [kind, report, sha256, at, by, role, text]
      properties:
        kind: {enum: [note, signature]}
        report: {type: string}
        sha256: {type: string, description: of the report that it was given for}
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
        sha256: {type: [string, "null"], description: only if the report has this one}
    DrillSignOff:
      type: object
      additionalProperties: false
      properties:
        text: {type: [string, "null"], maxLength: 1000}
        sha256: {type: [string, "null"], description: only if the report has this one}
    MemberChange:
      type: object
      required: [group, member, epoch, dry_run, means, voters_stay]
      properties:
        group: {type: string}
        member: {type: [string, "null"], description: "null: all"}
        epoch: {type: integer}
        dry_run: {type: boolean}
        means: {type: string}
        voters_stay: {type: boolean, description: "members in maintenance go on voting, as too few others are left"}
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
        efficiency: {type: [number, "null"], minimum: 0, description: "cheapest ÷ actual; above 1 while less runs than is promised"}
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
          description: "Not in the list; null for a fleet without types and a catalogue."
          required: [waits, changed_at, at, why, fault, in_force, cheapest, impossible, ways_out, proposals]
          properties:
            waits: {type: [string, "null"], description: "why nothing is planned now; the leader knows most"}
            changed_at: {type: [string, "null"], format: date-time}
            at: {type: [string, "null"], format: date-time, description: when it was solved}
            why: {type: [string, "null"], description: "why the mix was replaced then, or was not"}
            fault: {type: [string, "null"], description: of gtm-solve}
            in_force: {$ref: "#/components/schemas/MixPlan"}
            cheapest: {$ref: "#/components/schemas/MixPlan"}
            impossible: {type: [boolean, "null"], description: it is proven that no plan keeps every rule}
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
        per_month: {type: number, description: with the next two}
        committed_per_month: {type: number}
        transfer_per_month: {type: number}
        by: {enum: [solver, greedy], description: "of `cheapest`, as the next three"}
        bound_per_month: {type: [number, "null"]}
        gap: {type: [number, "null"], description: "above the bound, of the cost without commitments"}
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
        covered: {enum: [fits, short, unknown, null], description: "do the floors carry the loss of any region? null: that is not planned for now"}
        decided: {type: [string, "null"], format: date-time, description: when the leader wrote the floors last}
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
        floor: {type: [integer, "null"], description: "must run; in advice: would be set"}
        warm_floor: {type: [integer, "null"], description: should be kept warm}
        aim: {type: [integer, "null"], description: where the floor goes when nothing holds it}
        needed: {type: [integer, "null"], description: "hot and warm; above the ceiling where that breaks a promise"}
        binds: {type: [string, "null"], description: "the word of the reason that decides, or ceiling"}
        why: {type: [string, "null"]}
        floor_there: {type: [integer, "null"], description: as the provider has it}
        own_floor: {type: [integer, "null"], description: as others than gtm wrote it last}
        wanted: {type: [integer, "null"]}
        ready: {type: [integer, "null"]}
        warm: {type: [integer, "null"]}
        ceiling: {type: [integer, "null"]}
        ceiling_is: {type: [string, "null"]}
        autoscaler: {type: [string, "null"]}
        node: {type: [string, "null"], description: that acts there}
        trouble: {type: [string, "null"]}
        remark: {type: [string, "null"], description: what the provider could not read or do beside the floor}
        starts: {type: object, description: "from order to serving, by tier: warm, burst", additionalProperties: {type: object, properties: {count: {type: integer}, median_s: {type: [number, "null"]}, p90_s: {type: [number, "null"]}, last_success: {type: [string, "null"], format: date-time}}}}
        scale: {type: [object, "null"], properties: {min: {type: [integer, "null"]}, max: {type: boolean}, until: {type: string, format: date-time}, by: {type: [string, "null"]}, reason: {type: [string, "null"]}}}
        reasons: {type: array, description: not in lists, items: {type: object, properties: {kind: {enum: [floor, demand, ceiling, hold]}, word: {type: string}, replicas: {type: [integer, "null"]}, advice: {type: boolean}, text: {type: string}}}}
        after_loss: {type: object, description: "not in lists: the floor that is set at once when that region is lost", additionalProperties: {type: integer}}
    FleetMoment:
      type: object
      required: [at, local, timezone, what, min, max, factor]
      properties: {at: {type: string, format: date-time}, local: {type: string}, timezone: {type: string}, what: {type: string}, min: {type: [integer, "null"]}, max: {type: [integer, "null"]}, factor: {type: [number, "null"]}}
    FleetScale:
      type: object
      description: "One of min, max and clear; the first two with until"
      additionalProperties: false
      properties: {min: {type: integer, minimum: 0, maximum: 1000000}, max: {const: true, description: up to the ceiling}, clear: {const: true}, region: {type: string, description: "default: all"}, until: {type: string, format: date-time}, reason: {type: [string, "null"]}}
    FleetChange:
      type: object
      required: [fleet, dry_run, means]
      properties: {fleet: {type: string}, dry_run: {type: boolean}, means: {type: string}}
    EndpointCounts:
      type: object
      required: [total, serving, up, degraded, down, unknown, overridden, held, partial]
      properties: {total: {type: integer}, serving: {type: integer}, up: {type: integer}, degraded: {type: integer}, down: {type: integer}, unknown: {type: integer}, overridden: {type: integer, description: "under an operator's order of their own, their pool or region"}, held: {type: integer, description: take nothing of their weight}, partial: {type: integer, description: "ramp up or drain: take a part of it"}}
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
        view: {type: integer, description: "revision of the verdicts that are served; 0 = none yet"}
        intent: {type: integer, description: "revision of the intent that is served; 0 = none yet"}
        drained: {type: boolean}
        vantage: {type: object, required: [fit, why], properties: {fit: {type: boolean, description: its checks count}, why: {type: string}}}
        leader: {type: object, required: [node, region, fence, since], properties: {node: {type: [string, "null"]}, region: {type: [string, "null"]}, fence: {type: integer}, since: {$ref: "#/components/schemas/Time"}}}
        store:
          type: object
          required: [link, since, why, age_seconds, saved_copy, cluster_id, epoch, revision, alien_objects, endpoints]
          properties:
            link: {enum: [connecting, fresh, away, refused]}
            since: {$ref: "#/components/schemas/Time"}
            why: {type: [string, "null"]}
            age_seconds: {type: [number, "null"], description: since a quorum was heard}
            saved_copy: {type: boolean, description: "what it knows is from this node's disk"}
            cluster_id: {type: string}
            epoch: {type: integer}
            revision: {type: integer}
            alien_objects: {type: integer, description: keys that cannot be read}
            alien_key: {type: string, description: one of them}
            alien_why: {type: string}
            endpoints: {type: array, items: {type: object, required: [url, chosen, ejected_seconds, latency_seconds, version, error], properties: {url: {type: string}, chosen: {type: boolean}, ejected_seconds: {type: number}, latency_seconds: {type: number}, version: {type: string}, error: {type: [string, "null"]}, certificate_expires: {$ref: "#/components/schemas/Time"}}}}
            members: {type: array, description: "as etcd last listed them, which it is asked to do once a minute; empty if it never has", items: {type: object, required: [peer_url, learner, certificate_expires], properties: {peer_url: {type: string}, learner: {type: boolean}, certificate_expires: {$ref: "#/components/schemas/Time"}}}}
            members_by_region: {type: object, description: "the etcd_members of each region that states them", additionalProperties: {type: integer}}
        last_snapshot: {type: [object, "null"], description: the newest that any node has saved, required: [node, path, saved], properties: {node: {type: string}, path: {type: string}, saved: {$ref: "#/components/schemas/Time"}}}
        nodes: {type: object, required: [total, vantages, fit, controllers], properties: {total: {type: integer}, vantages: {type: integer, description: with the role health}, fit: {type: integer, description: of those}, controllers: {type: integer}}}
    Overview:
      type: object
      required: [now, status, regions, flows, users, names, problems, problems_more, groups, operations, last_failover, automation, etcd, elsewhere, versions]
      properties:
        now: {$ref: "#/components/schemas/Time"}
        status: {$ref: "#/components/schemas/Status"}
        regions: {type: array, items: {$ref: "#/components/schemas/Region"}}
        flows: {type: array, maxItems: 100, items: {$ref: "#/components/schemas/Flow"}, description: the largest}
        users: {anyOf: [{$ref: "#/components/schemas/Users"}, {type: "null"}], description: "without choices; null while it starts"}
        names: {anyOf: [{$ref: "#/components/schemas/NameCounts"}, {type: "null"}], description: null while it starts}
        problems: {type: array, maxItems: 50, items: {$ref: "#/components/schemas/Problem"}, description: "the worst; the cause of each is among them"}
        problems_more: {type: integer, minimum: 0}
        headline:
          type: [object, "null"]
          description: "Whether users are served, as the web UI and gtmctl status say it. It follows from the other members; earlier versions do not send it."
          required: [state, text, short]
          properties: {state: {enum: [ok, run, moved, unknown, degraded, down]}, text: {type: string, description: "one sentence, without its full stop"}, short: {type: string, description: its worst part}}
        groups:
          type: array
          maxItems: 50
          description: those that are not well first
          items:
            type: object
            required: [name, health, why, writer, region, awaits_approval, operation, outage_so_far_seconds]
            properties: {name: {type: string}, health: {$ref: "#/components/schemas/HealthWord"}, why: {type: [string, "null"]}, writer: {type: [string, "null"]}, region: {type: [string, "null"], description: "of the writer, or of the one that was lost"}, awaits_approval: {type: boolean}, operation: {type: [string, "null"]}, outage_so_far_seconds: {type: [number, "null"]}}
        operations: {type: array, maxItems: 20, items: {$ref: "#/components/schemas/Operation"}, description: "not ended, without steps; those that are PARKED first, with waits_for, ways_out and, for an approval, plan"}
        last_failover:
          type: [object, "null"]
          description: the newest of a group that is DONE and still in the journal
          required: [operation, group, ended, outage_seconds, rto_seconds, lossless]
          properties: {operation: {type: string}, group: {type: string}, ended: {$ref: "#/components/schemas/Time"}, outage_seconds: {type: [number, "null"]}, rto_seconds: {type: [number, "null"], description: "the group's target"}, lossless: {type: boolean, description: "false: acknowledged writes were, or may have been, lost"}}
        automation: {$ref: "#/components/schemas/Automation"}
        etcd: {type: [object, "null"], required: [members, up], description: "of etcd.endpoints; a member counts as up until it has missed two questions, ten seconds apart", properties: {members: {type: integer}, up: {type: integer}}}
        rollout: {$ref: "#/components/schemas/Rollout", description: only while a revision is on its way}
        emergency: {type: array, items: {$ref: "#/components/schemas/Emergency"}, description: "emergency drains that have not ended; only when there are any"}
        elsewhere: {type: array, maxItems: 10, description: "other nodes with api.listen, one of each region first", items: {type: object, required: [name, region, api], properties: {name: {type: string}, region: {type: string}, api: {type: string, description: "HOST:PORT"}}}}
        versions:
          type: object
          description: "Each is another number when its subject has changed, and after a restart; they do not count upwards. Lags, latencies and rates are no change."
          required: [health, names, groups, operations, intent, audit]
          additionalProperties: {type: integer}
    ProblemName:
      type: string
      description: "x-extensible-enum has those of this version, which docs/problems.md explains; later versions may have others, and other nodes may tell them"
      x-extensible-enum: [
        AddressMissing, AgentOff, AgentSilent, AlertNotDelivered, AlertRouteWrong, AliasWrong, AnswersUnsigned, ApiNotListening, ApprovalWaits, ArchiveHole, ArchiverFails,
        AuditBroken, AutoNeedsApproval, AutomationPaused, BudgetExceeded, CannotStepBack, CapacityDiffers, CapacityRunsOut, CapacityUnknown, CertificateExpiresSoon, CertificateWrong, CheckNotMade, ClockOff, ConfigReloadFailed,
        CopiesNotKept, CostAbovePlan, CostInefficient, DelegationWrong, DemandAboveRoom, DiskNearlyFull, DnsNotListening, DnsTracked, DomainWouldBreak, DrillFailed, DrillOrder, DrillOverdue, DrillReportsFull, DrillRuns, DrillUndoFails, EmergencyHeld, EmergencyOrder, EmergencyUnheard, EmergencyUnsaved, EndpointHeld, EndpointsNotChecked, ExecutorNotRunning,
        FateUnknown, FleetCeiling, FleetDemandUnknown, FleetEventShort, FleetFloorPutBack, FleetLate, FleetNotKept, FleetProviderFailing, FleetStandbyUp, FleetUnreached, FleetWrong,
        ForecastDropped, ForecastLimited, GeoDatabaseMissing,
        GeoDatabaseStale, GroupNotFounded, GroupStoreBehind, GroupUnprotected, GroupUnreadable, GroupWaits, GuardMissing,
        HealthUnknown, InMaintenance, IntentDamaged, IntentNotServed, IsolatedFrozen, KindNotActive,
        KvCopyLags, KvCopyStopped, KvDeadLetters, KvLeaderDrained, KvMemberAway, KvNoMajority, KvPlacement, KvQuota, KvRefused,
        LagBeyondRpo,
        LatencyTableMissing, LatencyTableWrong, LoadImplausible, LoadReportsStale, LoadUnknown, LoginFailing, MemberAdvice, MemberRebuilding, MemberTrouble, MemberUnreachable,
        MetricsNotListening, MixImpossible, MoveAtRisk, NameServerWrong, NoLeader, NoVerdict, NoZones, NodeDrained, NodeFileWrong, NodeMissing, NodeNameTaken, NodeUnreachable, NodeWithoutApi, NothingApplied,
        NothingServed, ObservationsDamaged, OperationParked, OutOfReach, OverrideActive, PanicHeld, ParentHasNoDs, ParentNotChecked, ParentSilent, ParentsDisagree, PlanNotGreen, PlanStepSlow, PlanWaitsForApproval, PoolDegraded, PoolDown, PoolNotChecked,
        PoolerTrouble, PricesUnusable, PrimaryAway, PrimaryBusy, PrimaryCannotCommit, PrimaryLeaving, PrimaryLost, PrimaryRecovering,
        PushNotListening, PushTokenMissing, RateLimiting, RecordsBehind, RecordsDamaged, RecordsHidden, RegionDown, RegionFull,
        RegionLossNotCovered, RenewalFailing, ReplicationProtection,
        RestartWouldFail, RevisionOnItsWay, RevisionTakenBack, RevocationsOld, RouteMatchesNobody, RuleOverridden, SavedSignaturesLost, SecondPrimary, SecretFileWrong, SecretNotUsed, SecretWrong,
        SharedFate, ShiftHeld, SignalUnknown, SignaturesEnd, SignaturesMissing, SignaturesNotFetched, SignaturesNotSaved, SigningFails, SigningStopped, SlotIdle, SnapshotOld, SolverFailed,
        StandbyRefusesClients, StateDamaged, StateLost, StateNotSaved, SteppedBack, StoreAlienObjects, StoreAway, StoreFull, StoreLarge,
        StoreMemberAway, StoreMemberUnreachable, StoreNotWritable, StoreRefused, TailKept, TimeoutTooShort, TracesFailing, TrialNotPossible, UpdateRefused, UpgradeFailed, UsersHaveNoRoom, VantageMissing, VantageQuorumLost, VantageUnfit, VantagesDisagree,
        VerdictsDamaged, WaitsToBegin, WritesLost, WritesWait, ZoneBehind, ZoneExpired, ZoneFileWrong, ZoneHasNoKeys,
        ZoneKeysDiffer, ZoneKeysMended, ZoneKeysNotSaved, ZoneKeysUnusable, ZoneKeysWait, ZoneNotSaved, ZoneNotTransferred,
        ZoneRefreshFailed, ZoneSerial, ZoneSerialWentBack, ZoneShrunk, ZoneSigned, ZoneStaysSigned]
    Problem:
      type: object
      required: [name, title, because_of, severity, subject, since, detail, hint, nodes]
      properties:
        name: {$ref: "#/components/schemas/ProblemName"}
        title: {type: string, description: "a few plain words: eu-west is out"}
        because_of: {type: [object, "null"], required: [name, subject], description: "the listed problem from which this one follows, and which itself follows from none", properties: {name: {$ref: "#/components/schemas/ProblemName"}, subject: {type: string}}}
        severity: {enum: [critical, warning, note]}
        subject: {type: string, description: "pool/www, region/us-east, endpoint/www/www-us, config, geo, …"}
        since: {$ref: "#/components/schemas/Time"}
        detail: {type: string}
        hint: {type: string, description: what to do next}
        nodes: {type: array, items: {type: string}, description: "whose it is; none = every node sees it alike"}
    Event:
      type: object
      required: [id, time, type, severity, subject, from, to, cause]
      properties:
        id: {type: integer}
        time: {$ref: "#/components/schemas/Time"}
        type: {enum: [Started, HealthChanged, Panic, Recovery, Spillover, AdminChanged, OverrideExpired, ConfigReloaded, ConfigReloadFailed, GeoLoaded, GeoFailed, ModeChanged, RegionChanged, GroupChanged, OperationChanged, LeaderChanged, RevisionServed, RolloutChanged, ReachChanged, SigningChanged, KeysChanged]}
        severity: {enum: [info, warning, error]}
        subject: {type: string}
        from: {type: [string, "null"]}
        to: {type: [string, "null"], description: "a health or state; of LeaderChanged a node; of GroupChanged a health, or the new writer"}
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
        exec_dir: {type: [string, "null"]}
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
        mode: {type: string, description: what it does in the cluster; standalone without one}
        view: {type: integer, description: the revision of its answers}
        intent: {type: integer, description: the revision of the intent; 0 = from a file}
        serving: {type: boolean, description: whether it answers DNS}
        now: {type: integer, description: its time of day in milliseconds since 1970}
        sees: {type: array, items: {type: string}, description: names of the nodes that answered it}
        signatures: {type: object, description: "only of a node that signs: its zones that lack no signature, the sum of their keys' steps, whole days until the first signature ends (at most 5)", properties: {zones: {type: integer}, steps: {type: integer}, days: {type: integer}}}
        alerts: {type: object, description: "who has been told what; only while this node or another lacks the store"}
        users:
          type: object
          description: "who asks it, for /traffic/users of the others; absent before its first configuration"
          required: [run, age_ms, questions, failed, regions, window_seconds, thinned, askers]
          properties:
            run: {type: integer, description: another after each start}
            age_ms: {type: integer, description: of that run}
            questions: {type: integer, description: "for its zones, in that run"}
            failed: {type: integer, description: "of these, with SERVFAIL"}
            regions: {type: string, description: "a hash of the names of all regions, which askers have by number"}
            window_seconds: {type: number}
            thinned: {type: boolean, description: some of the rare askers stand for the others}
            askers: {type: array, maxItems: 128, items: {type: string}, description: "questions in the window, policy or group, kind of record, regions in order"}
        problems: {type: object, required: [critical, warning, worst], description: "its own: how many, and the first of each of at most six names", properties: {critical: {type: integer}, warning: {type: integer}, worst: {type: array, items: {type: object, required: [name, severity, subject, since, detail, hint, count]}}}}
    Alert:
      type: object
      required: [id, state, name, subject, severity, title, detail, hint, nodes, since, ended, acknowledged, because_of, told]
      properties:
        id: {type: string, description: "of name, subject and severity"}
        state: {type: string, enum: [firing, acknowledged, silenced, resolved]}
        name: {type: string, description: of the problem}
        subject: {type: string, description: "of a storm: that of its first problem, then 'and others'"}
        severity: {type: string, enum: [critical, warning, note]}
        title: {type: string}
        detail: {type: string}
        hint: {type: string}
        nodes: {type: [string, "null"], description: "whose problem it is, separated by commas; null = everybody's"}
        since: {$ref: "#/components/schemas/Time"}
        ended: {$ref: "#/components/schemas/Time"}
        acknowledged: {type: [object, "null"], required: [who, reason, time], properties: {who: {type: string}, reason: {type: [string, "null"]}, time: {$ref: "#/components/schemas/Time"}}}
        because_of: {type: [string, "null"], description: the id of the alert that it follows from}
        told: {type: array, description: receivers that have taken it, items: {type: string}}
    Silence:
      type: object
      required: [name, subject, until, who, reason]
      properties: {name: {type: string}, subject: {type: string}, until: {$ref: "#/components/schemas/Time"}, who: {type: string}, reason: {type: [string, "null"]}}
    Alerts:
      type: object
      required: [active, alerts, silences, receivers]
      properties:
        active: {type: boolean, description: "false without receivers, and after an upgrade until the next apply or reload"}
        alerts: {type: array, description: those that ended stay for an hour, items: {$ref: "#/components/schemas/Alert"}}
        silences: {type: array, items: {$ref: "#/components/schemas/Silence"}}
        receivers: {type: array, description: as this node reaches them, items: {type: object, required: [name, format, lacks, last_taken, error], properties: {name: {type: string}, format: {type: string, enum: [json, pagerduty, slack, alertmanager, command]}, lacks: {type: integer, description: alerts that it should have and has from no node}, last_taken: {$ref: "#/components/schemas/Time"}, last_arrived: {$ref: "#/components/schemas/Time", description: "when it last accepted a message from any node, to within an hour"}, error: {type: [string, "null"]}}}}
    AlertChange:
      type: object
      required: [dry_run, saved, alerts]
      properties:
        dry_run: {type: boolean}
        saved: {type: boolean, description: "false: it holds, and is saved and audited when the store is back"}
        silence: {$ref: "#/components/schemas/Silence"}
        alerts: {type: array, description: those that it concerns now, items: {$ref: "#/components/schemas/Alert"}}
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
        listed: {type: boolean, description: whether the store has its entry}
        up: {type: boolean, description: whether it answered the last time it was asked}
        answered_seconds_ago: {type: [number, "null"], description: null = never}
        latency_seconds: {type: number}
        failures: {type: integer, description: since its last answer}
        error: {type: [string, "null"]}
        mode: {type: [string, "null"]}
        view: {type: integer}
        intent: {type: integer}
        serving: {type: boolean}
        clock_ahead_seconds: {type: [number, "null"], description: by how much its time of day is ahead of that of the node that was asked}
        seen_by: {type: array, items: {type: string}, description: names of the nodes that it answered}
    Admin:
      type: object
      required: [state, owner, reason, since, until, over_s]
      properties: {state: {type: string, description: "auto = no order, up, down, drain; shift 50 %, on, off, paused; of a drill: drill 100 %, pretended loss"}, overridden_rules: {type: string, description: "safety rules that it may break, with commas between"}, emergency: {const: true, description: only of an emergency order}, owner: {type: [string, "null"]}, reason: {type: [string, "null"]}, since: {$ref: "#/components/schemas/Time"}, until: {$ref: "#/components/schemas/Time"}, over_s: {type: [integer, "null"]}}
    Shift:
      allOf: [{$ref: "#/components/schemas/Admin"}]
      required: [moved, steps, done, pause_s, held, held_why, next]
      properties: {moved: {type: number, minimum: 0, maximum: 1, description: "of the region's users"}, steps: {type: array, items: {type: integer}}, done: {type: integer, description: steps taken}, pause_s: {type: number}, held: {type: boolean}, held_why: {type: [string, "null"]}, next: {$ref: "#/components/schemas/Time", description: when the next step is due}}
    Fates:
      type: object
      description: "`gtmctl fate --file` makes the same, without what only a running cluster knows."
      required: [verdict, counts, stated, running, fates, left_out, doubts]
      properties:
        verdict: {enum: [takes, unknown, accepted, survives], description: "takes: a fate does; unknown: a doubt is a warning"}
        counts: {type: object, description: of all fates by verdict, required: [takes, accepted, unknown, survives], properties: {takes: {type: integer}, accepted: {type: integer}, unknown: {type: integer}, survives: {type: integer}}}
        stated: {type: boolean, description: "the intent has fate, etcd_members or accepted_fates; else nothing warns of all this"}
        running: {type: boolean, description: "it is of a node, not of a file"}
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
              key: {type: [string, "null"], description: "null: it is about etcd, nodes or loads"}
              text: {type: string}
              mend: {type: string}
              regions: {type: array, items: {type: string}}
    Fate:
      type: object
      required: [names, regions, verdict, reason, takes]
      properties:
        names: {type: array, items: {type: string}, description: "KEY=VALUE; all of them take the same regions"}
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
              text: {type: string, description: "what follows the word takes"}
              mend: {type: string}
              now: {type: boolean, description: "it rests on where nodes, primaries or loads are now"}
              count: {type: integer, description: "groups, policies or pools; else 1"}
              line: {type: integer, description: of cluster.yaml}
              subjects: {type: array, items: {type: string}, description: the first five of them}
    Capacity:
      type: object
      description: "What is not known is null. `gtmctl capacity --file` makes the same."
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
      description: "What is not known is null. A month is 730 hours."
      required: [at, survive, hot_share, services, left_out, text, receipts]
      properties:
        at: {type: [string, "null"]}
        survive: {enum: [any_region, none]}
        hot_share: {type: number}
        left_out: {type: integer, minimum: 0}
        text: {type: string}
        receipts: {type: array, description: "the newest first; at most 50", items: {$ref: "#/components/schemas/Receipt"}}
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
              series: {type: [object, "null"], description: "only from gtmctl with a series as load file: per_month of the promise in force, hours, step_hours"}
              promises: {type: array, description: "all four; none while something is unknown", items: {$ref: "#/components/schemas/Promise"}}
              unknown: {type: [string, "null"], description: "what is missing, and how to give it"}
              text: {type: string}
    Promise:
      type: object
      required: [promise, title, in_force, seconds, config, command, fit, forbidden, chance, hot, warm, burst, more_replicas, per_month, warm_per_month_up_to, more_per_month, shown, measured_seconds, text, regions]
      properties:
        promise: {enum: [none, 5m, 2m, at_once], description: "5m is by burst, 2m by warm room, whatever times capacity.tiers gives them"}
        title: {type: string}
        in_force: {type: boolean}
        seconds: {type: [number, "null"], minimum: 0}
        config: {type: string, description: the line that chooses it}
        command: {type: [string, "null"], description: "what must be run besides"}
        fit: {enum: [fits, short, unknown, null]}
        forbidden: {type: [string, "null"], description: "the ceilings in its way; its figures are as if they were raised"}
        chance: {type: boolean}
        hot: {type: integer, minimum: 0}
        warm: {type: integer, minimum: 0}
        burst: {type: integer, minimum: 0}
        more_replicas: {type: integer, description: "that run, against none"}
        per_month: {type: [number, "null"], minimum: 0, description: of what runs}
        warm_per_month_up_to: {type: [number, "null"], minimum: 0, description: "on top, if warm room costs as much"}
        more_per_month: {type: [number, "null"]}
        shown: {enum: [kept, never, too_slow, failing, broken, null], description: "by measured starts; at_once by the last receipt"}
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
        by: {type: object, description: kept minus promised, required: [utilisation, seconds], properties: {utilisation: {type: [number, "null"]}, seconds: {type: [number, "null"]}}}
        text: {type: string}
    CapacityService:
      type: object
      description: "Pools between which users can move."
      required: [pool, pools, unit, fit, peak_at, sites, losses]
      properties:
        pool: {type: string}
        pools: {type: array, items: {type: string}}
        unit: {enum: [requests_per_s, endpoints, replicas], description: "of loads and capacities; the last two where only utilisation is reported"}
        fit: {enum: [fits, short, unknown]}
        peak_at: {type: [string, "null"], description: "of a series in a load file"}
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
        demand: {type: [number, "null"], minimum: 0, description: "of its own users"}
        demand_is: {enum: [measured, remembered, stale, silent, none]}
        load: {type: [number, "null"], minimum: 0, description: "what it serves now"}
        utilisation: {type: [number, "null"], minimum: 0}
        capacity: {type: object, required: [hot, warm, burst], properties: {hot: {type: [number, "null"], minimum: 0}, warm: {type: [number, "null"], minimum: 0}, burst: {type: [number, "null"], minimum: 0}}}
        capacity_from: {enum: [unknown, configured, learned, alike, signal]}
        seen_up_to: {type: [number, "null"], minimum: 0, description: "the greatest utilisation that was learned from"}
        text: {type: string}
        units: {type: [number, "null"], minimum: 0}
        units_are: {enum: [endpoints, replicas]}
        shed: {type: [number, "null"], minimum: 0}
        fleet: {oneOf: [{type: "null"}, {$ref: "#/components/schemas/CapacityFleet"}]}
        next: {type: [string, "null"], description: "what makes an unknown figure known"}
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
      description: "Unsplit: each user goes to his next region."
      required: [region, peak_at, fit, text, demand, fullest, rooms, utilisation_unsplit, turned_away, transfer, fits_up_to, fits_up_to_unsplit, way_out, to, to_left_out]
      properties:
        region: {type: string}
        peak_at: {type: [string, "null"], description: "of a series in a load file"}
        fit: {enum: [fits, short, unknown], description: with hot or warm room}
        text: {type: string}
        demand: {type: [number, "null"], minimum: 0}
        fullest: {type: [string, "null"]}
        rooms: {type: object, required: [hot, warm, burst], properties: {hot: {$ref: "#/components/schemas/CapacityRoom"}, warm: {$ref: "#/components/schemas/CapacityRoom"}, burst: {$ref: "#/components/schemas/CapacityRoom"}}}
        utilisation_unsplit: {type: [number, "null"], minimum: 0, description: "of the fullest"}
        turned_away: {type: [number, "null"], minimum: 0, description: "by capacity.shed"}
        transfer: {type: [object, "null"], description: "of the users whom another region serves then", required: [per_hour, currency], properties: {per_hour: {type: number, minimum: 0}, currency: {type: string}}}
        fits_up_to: {type: [number, "null"], minimum: 0, description: "only where it is unknown: it would fit if all regions were equally full, and no fuller than this"}
        fits_up_to_unsplit: {type: [number, "null"], minimum: 0}
        way_out: {type: [string, "null"]}
        to: {type: array, description: "at most 12", items: {$ref: "#/components/schemas/CapacityTarget"}}
        to_left_out: {type: integer, minimum: 0}
    CapacityRoom:
      type: object
      required: [fit, utilisation, missing]
      properties:
        fit: {enum: [fits, short, unknown]}
        utilisation: {type: [number, "null"], minimum: 0, description: "of the fullest"}
        missing: {type: [number, "null"], minimum: 0}
    CapacityTarget:
      type: object
      description: "Shares are of the lost users; loads are with hot room, and with nobody turned away."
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
        unit: {enum: [requests_per_s, endpoints, replicas], description: "of loads and capacities; the last two where only utilisation is reported"}
        fit: {enum: [fits, short, unknown]}
        text: {type: string}
        peak_at: {type: [string, "null"], description: "of a series in a load file"}
        detection_seconds: {type: [number, "null"], minimum: 0, description: "null without a monitor"}
        ttl_seconds: {type: [number, "null"], minimum: 0}
        over_seconds: {type: [number, "null"], minimum: 0, description: "a region is above 100 %"}
        requests: {type: object, required: [unreached, overload, turned_away], properties: {unreached: {type: [number, "null"], minimum: 0}, overload: {type: [number, "null"], minimum: 0}, turned_away: {type: [number, "null"], minimum: 0}}}
        stages: {type: array, description: "none where it is unknown", items: {$ref: "#/components/schemas/CapacityStage"}}
    CapacityStage:
      type: object
      required: [after_seconds, stage, room, added, fullest, utilisation, unreached, overload, turned_away, sites]
      properties:
        after_seconds: {type: [number, "null"], minimum: 0}
        stage: {enum: [lost, detected, followed, warm, burst, minute, settled]}
        room: {enum: [hot, warm, burst]}
        added: {type: [number, "null"], minimum: 0, description: "capacity beyond the hot one"}
        fullest: {type: [string, "null"]}
        utilisation: {type: [number, "null"], minimum: 0}
        unreached: {type: [number, "null"], minimum: 0, description: "sent to no region that serves"}
        overload: {type: [number, "null"], minimum: 0, description: "above the capacity of those that serve"}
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
        from: {type: string, description: where they would be on a calm day}
        to: {type: string}
        share: {type: number, minimum: 0, maximum: 1, description: of all users}
        why: {enum: [down, drained, shifted, full, recovering, other], description: "drained: by any order that takes endpoints out; other: degraded endpoints weigh less"}
    Users:
      type: object
      description: Users are questions for steered names, of all nodes that are counted.
      required: [questions_per_s, window_seconds, nodes_counted, nodes_total, nowhere, answered]
      properties:
        questions_per_s: {type: number, minimum: 0}
        window_seconds: {type: number, minimum: 0, description: "about 10; where few ask, as long as 200 questions took, at most 600"}
        nodes_counted: {type: integer, minimum: 1, description: "this one, and those that it hears; not one that is lost, of an earlier version, or has other regions"}
        nodes_total: {type: integer, minimum: 1, description: with those that were lost in the last five minutes}
        nowhere: {type: [number, "null"], minimum: 0, maximum: 1, description: "share of users who get SERVFAIL from a policy or a group now; with the regions' users it sums to 1. null = nobody has asked"}
        answered:
          type: object
          required: [share, questions, since]
          properties:
            share: {type: [number, "null"], minimum: 0, maximum: 1, description: "of well-formed questions for any name of our zones, those that got no SERVFAIL; what a rate limit held back is not counted"}
            questions: {type: integer, minimum: 0}
            since: {allOf: [{$ref: "#/components/schemas/Time"}], description: "the start of the node that is asked, or 23 to 24 hours ago"}
        choices:
          type: array
          description: the largest 1,000, the largest first
          items:
            type: object
            required: [first, second, share]
            properties:
              first: {type: string}
              second: {type: [string, "null"], description: "where they go when the first is lost on a calm day. null: there is no other, it is a group's name, or a policy spreads them over more than 32 regions"}
              share: {type: number, minimum: 0, maximum: 1}
    Name:
      type: object
      required: [name, zone, types, policy, steer, group, role, all_down, ttl_seconds, state, why, questions_per_s, users]
      properties:
        name: {type: string, description: "with its zone, without the final dot"}
        zone: {type: string}
        types: {type: array, items: {enum: [A, AAAA, CNAME, SRV, HTTPS, SVCB]}}
        policy: {type: [string, "null"], description: "of an alias, as all that follows, its target's"}
        steer: {type: [string, "null"]}
        group: {type: [string, "null"]}
        role: {enum: [writer, reader, null]}
        all_down: {enum: [fail_open, last_good, fail_closed, backup, null]}
        ttl_seconds: {type: integer}
        state: {enum: [served, degraded, unserved], description: "unserved: users get no address, or only dead ones; degraded: an endpoint behind it is not well, or one family is unserved"}
        why: {type: [string, "null"]}
        questions_per_s: {type: [number, "null"], minimum: 0, description: "of its policy, or its group and role; null = not known"}
        shared: {type: integer, minimum: 2, description: "names whose figures these are together; absent when they are its own"}
        users:
          type: [array, "null"]
          description: "the largest 32, the largest first; null = nobody has asked"
          items: {type: object, required: [region, share], properties: {region: {type: string}, share: {type: number, minimum: 0, maximum: 1}}}
    NameCounts:
      type: object
      required: [total, degraded, unserved, unserved_writers, hurt]
      properties: {total: {type: integer}, degraded: {type: integer}, unserved: {type: integer}, unserved_writers: {type: integer, description: "of these, names of a group's writer"}, hurt: {type: array, maxItems: 5, items: {type: string}, description: "the first that are unserved; those of writers only if no other is"}}
    RegionUsers:
      type: object
      required: [users, users_before, load]
      properties:
        users: {type: [number, "null"], minimum: 0, maximum: 1, description: "share of all users who are sent there now; null = nobody has asked"}
        users_before: {type: [number, "null"], minimum: 0, maximum: 1, description: "share whose first choice it is: who would be sent there if all served and no order held"}
        load:
          type: object
          description: "of its endpoints that have reported lately to the node that is asked; null = none has"
          required: [requests_per_s, utilisation]
          properties: {requests_per_s: {type: [number, "null"], description: their sum}, utilisation: {type: [number, "null"], description: "their mean, of those that serve if any does; 1 = full"}}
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
      properties: {holds: {type: [string, "null"], description: what waits meanwhile}}
    Rule:
      type: object
      required: [name, kind, when, wants, default, switch, position]
      properties: {name: {type: string}, kind: {enum: [answers_left, regions_out, capacity_left, gate, cooldown, assertion, groups_moving, auto_failovers, store_steady, plan_green]}, when: {enum: [always, planned, unapproved]}, people: {enum: [1, 2], description: that an override takes}, wants: {type: string, description: "min 1, max 1, switch change-freeze off, time 60 s, 2 of a, b, c on"}, now: {type: [string, "null"], description: "where its switches stand: on, off"}, switches: {type: object, additionalProperties: {enum: ["on", "off"]}}, default: {type: boolean, description: it is not from the file}, switch: {type: [string, "null"]}, position: {enum: ["on", "off", null]}}
    Verdict:
      type: object
      required: [name, kind, state, text]
      properties: {name: {type: string}, kind: {type: string}, state: {enum: [ok, warned, overridden, blocked]}, text: {type: string, description: "with the numbers, and how to go on"}}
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
        panic: {type: boolean, description: failures of content are not believed just now}
        sheds: {type: array, description: "regions that are full, and the share of their users that goes on", items: {type: object, required: [region, share], properties: {region: {type: string}, share: {type: number, minimum: 0, maximum: 1}}}}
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
        effective_admin: {enum: [auto, up, down, drain, drill], description: "of the endpoint, its pool and its region together; drill: a drill has its users away"}
        loads: {type: object, description: "what it said of its load: load, connections, latency_ms, requests_per_s", additionalProperties: {type: object, required: [value, age_seconds], properties: {value: {type: number}, age_seconds: {type: number}}}}
        utilisation: {type: [number, "null"], description: "1 = full, by its own word; null = it has not said so lately"}
        serves: {type: boolean, description: at least one of its addresses may get users}
        addresses:
          type: array
          items:
            type: object
            required: [family, address, health, serves, reason, share, share_reason, since]
            properties: {family: {$ref: "#/components/schemas/Family"}, address: {type: string}, health: {$ref: "#/components/schemas/HealthWord"}, serves: {type: boolean}, reason: {type: string}, share: {type: number, minimum: 0, maximum: 1, description: "of its weight: less while it is held, ramps up or drains"}, share_reason: {type: [string, "null"]}, since: {$ref: "#/components/schemas/Time"}, out_of_reach: {$ref: "#/components/schemas/OutOfReach"}}
    OutOfReach:
      type: array
      description: "local verdicts (health.local_verdicts): the regions that do not reach the address, and whose users go elsewhere"
      items: {type: object, required: [region, since, evidence], properties: {region: {type: string}, since: {$ref: "#/components/schemas/Time"}, evidence: {type: string}}}
    Emergency:
      type: object
      properties:
        id: {type: string, description: "of a region's orders the highest counts"}
        region: {type: string}
        order: {enum: [drain, auto]}
        owner: {type: string}
        role: {type: string}
        node: {type: string, description: where it was given}
        reason: {type: [string, "null"]}
        overridden_rules: {type: [string, "null"]}
        given: {$ref: "#/components/schemas/Time"}
        until: {$ref: "#/components/schemas/Time"}
        state: {enum: [in_force, held, overtaken, ended], description: on this node}
        why: {type: [string, "null"], description: it is held}
        audited: {type: boolean, description: "it has its entry in the audit chain, as far as this node has seen"}
    AdminChange:
      type: object
      required: [key, pool, endpoint, dry_run, before, after, serving_before, serving_after, rules, blocked_by, warning]
      properties:
        emergency:
          description: "of an emergency order in a cluster; of a dry run only nodes and everywhere, as they answered last"
          allOf: [{$ref: "#/components/schemas/Emergency"}]
          required: [nodes, everywhere]
          properties:
            saved: {type: boolean, description: on this node's disk}
            everywhere: {type: boolean, description: every node that answers DNS obeys it}
            nodes: {type: array, items: {type: object, required: [name, region, dns, state, why], properties: {name: {type: string}, region: {type: string}, dns: {type: boolean}, state: {type: string, description: "in_force, held, overtaken, ended, by_store, too_old, unreached; of a dry run also reached"}, why: {type: [string, "null"]}}}}
        key: {type: string, description: "endpoint/www/www-us, region/eu-west, …"}
        pool: {type: [string, "null"], description: null = it is about something else}
        endpoint: {type: [string, "null"], description: null = the whole pool}
        dry_run: {type: boolean}
        before: {$ref: "#/components/schemas/Admin"}
        after: {$ref: "#/components/schemas/Admin"}
        serving_before: {type: integer, description: "endpoints that get users: of the pool, or of all pools"}
        serving_after: {type: integer, description: when a gradual drain is over}
        effects: {type: array, description: "{endpoint, before, after}: the endpoints whose share of their weight (0 to 1) changes; at most 1,000"}
        effects_more: {type: integer, description: further endpoints that change}
        ends_drill: {type: [string, "null"], description: the running drill that this aborts}
        empties_policy: {type: [string, "null"], description: "a policy that names ask for and that has nothing left which serves"}
        empties_region: {type: [string, "null"], description: "a region where a policy that goes by regions has nothing left"}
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
        kind: {type: string}
        family: {$ref: "#/components/schemas/Family"}
        address: {type: string}
        port: {type: integer}
        active: {type: boolean, description: false = this build does not probe the kind}
        health: {$ref: "#/components/schemas/HealthWord"}
        admin: {$ref: "#/components/schemas/AdminWord"}
        since: {$ref: "#/components/schemas/Time"}
        result: {type: string, description: "class of the last result: none, ok, refused, reset, timeout, status, body, …"}
        evidence: {type: string}
        latency_seconds: {type: [number, "null"]}
        checked: {$ref: "#/components/schemas/Time", description: when the last probe ended}
        out_of_reach: {$ref: "#/components/schemas/OutOfReach"}
        consecutive_passes: {type: integer}
        consecutive_failures: {type: integer}
        checks_total: {type: integer}
        checks_failed_total: {type: integer}
        load: {type: [object, "null"], description: "what the endpoint said last of itself: load, connections, latency_ms, requests_per_s", additionalProperties: {type: number}}
        load_error: {type: [string, "null"], description: why its last report could not be read in full}
        certificate_expires: {$ref: "#/components/schemas/Time", description: of the certificate seen last}
        shared: {type: integer, description: further targets that the same probe serves}
    Vantage:
      type: object
      required: [region, nodes, fit, why]
      properties:
        region: {type: string}
        nodes: {type: [integer, "null"], description: "that are there; null = not known, as while this node does not hear etcd"}
        fit: {type: [integer, "null"], description: "of these, those that have a vote"}
        why: {type: [string, "null"], description: "why none has, or nothing is known"}
    Votes:
      type: object
      required: [pool, endpoint, region, health, effective_admin, admin, serves, unwell, since, why, checks, verdict, agree, needs, of, votes, history]
      properties:
        pool: {type: string}
        endpoint: {type: string}
        region: {type: string}
        health: {$ref: "#/components/schemas/HealthWord"}
        effective_admin: {$ref: "#/components/schemas/AdminWord"}
        admin: {$ref: "#/components/schemas/Admin", description: "the order that holds for it: its own, its pool's or its region's, or a shift"}
        serves: {type: boolean}
        unwell: {type: boolean}
        since: {$ref: "#/components/schemas/Time"}
        why: {type: [string, "null"], description: "what votes do not tell: held after a recovery, draining, a panic, this node's own checks"}
        checks: {type: array, maxItems: 16, items: {type: string}}
        verdict: {type: string, description: "of the worst of its checks: one that is down, else the one that fewest regions see up"}
        agree: {type: [integer, "null"], description: "regions, on that check; null = nothing checks it, or votes are not known"}
        needs: {type: [integer, "null"]}
        of: {type: [integer, "null"]}
        votes:
          type: array
          description: in the order of vantages
          items:
            type: object
            required: [region, vote, evidence, latency_seconds]
            properties:
              region: {type: string}
              vote: {enum: [up, degraded, down, unknown, silent], description: "silent = no node of the region has a vote"}
              evidence: {type: [string, "null"], description: "of a check that fails there; begins with a node's name when its region outvotes it"}
              latency_seconds: {type: [number, "null"], description: "moving average of the slowest check that passes. Of other regions: only for the first 200 endpoints of the intent, and right within a quarter or 5 ms after a minute"}
        history:
          type: array
          description: "half hours as this node saw them, oldest first; the last ends at history_until. Shares of the time in which its health was known; null = it never was"
          minItems: 48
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
        capacity: {type: [number, "null"], description: that serves now}
        word: {enum: [unknown, stable, prepare, urgent]}
        standing: {enum: [unknown, learns, advises, dropped, raises]}
        basis: {enum: [factors, days, weeks]}
        raises_from: {type: [string, "null"], format: date-time, description: when its time of advice ends}
        text: {type: string}
        ahead: {type: array, items: {type: object, required: [minutes, expected, bound], properties: {minutes: {enum: [5, 30]}, expected: {type: [number, "null"]}, bound: {type: [number, "null"], description: holds 95 times of 100}}}}
        error: {type: [number, "null"], description: "of the last hour, by the demand"}
        usual_error: {type: [number, "null"], description: the week's median}
        coverage: {type: [number, "null"], description: how often the bound held in the last day}
        history_days: {type: number}
        growth: {type: [object, "null"], required: [per_month, low, high, peak, days_known], properties: {per_month: {type: number, description: "0.2 = 20 % in 30 days"}, low: {type: number}, high: {type: number}, peak: {type: [number, "null"]}, days_known: {type: integer}}}
        ceiling: {type: [object, "null"], description: until the peak exceeds it, required: [days, beyond, is, capacity], properties: {days: {type: [integer, "null"], description: "0 = already; null with beyond"}, beyond: {type: boolean, description: more than a year}, is: {type: string}, capacity: {type: number}}}
        survive: {type: [object, "null"], description: until the loss of a region no longer fits, required: [days, beyond, lost], properties: {days: {type: [integer, "null"], description: "0 = already; null with beyond"}, beyond: {type: boolean, description: more than a year}, lost: {type: [string, "null"]}}}
        history: {type: [object, "null"], required: [from, step_s, values], properties: {from: {type: string, format: date-time}, step_s: {type: integer}, values: {type: array, items: {type: [number, "null"]}}}}
    Signal:
      type: object
      required: [name, source, region, value, at, why, used, waiting]
      properties: {name: {type: string}, source: {enum: [prometheus, cloudwatch, pushed]}, region: {type: [string, "null"]}, value: {type: [number, "null"]}, at: {type: [string, "null"], format: date-time}, why: {type: [string, "null"], description: it is unknown}, used: {type: boolean, description: by this node}, waiting: {type: boolean, description: for the first answer}}
    SignalPushed:
      type: object
      required: [name, region, value, until, dry_run]
      properties: {name: {type: string}, region: {type: [string, "null"]}, value: {type: number}, until: {type: string, format: date-time}, dry_run: {type: boolean}}
    Heartbeat:
      type: object
      required: [pool, endpoint, status, told]
      properties: {pool: {type: string}, endpoint: {type: string}, status: {enum: [up, down]}, told: {type: integer, description: "checks that heard it"}}
    ZoneMove:
      type: object
      required: [zone, direction, stage, at_risk, next, until, left_seconds, checks, dnskey, needs_dnskey, servers, parent]
      properties:
        zone: {type: string}
        direction: {enum: [in, away]}
        stage: {enum: [preparing, settling, ready, leaving, cleaning, done]}
        at_risk: {type: boolean, description: "resolvers may ask both providers, and a key or a DS is missing"}
        next: {type: string}
        until: {type: [string, "null"], format: date-time, description: the end of settling or leaving}
        left_seconds: {type: integer}
        checks: {type: array, items: {type: object, required: [name, text, done], properties: {name: {type: string}, text: {type: string}, done: {type: boolean}}}}
        dnskey: {type: array, items: {type: string}, description: "gtm's records, for the other provider"}
        needs_dnskey: {type: boolean, description: that is the next step}
        servers: {type: array, items: {type: object, required: [name, of, keys, error], properties: {name: {type: string}, of: {enum: [gtm, other]}, keys: {type: array, items: {type: integer}, description: tags}, error: {type: [string, "null"]}}}}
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
          private: {type: string, description: "that of its K*.private; no answer ever has it"}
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
        waits_for: {type: [string, "null"], description: the same for people}
        until: {$ref: "#/components/schemas/Time"}
        next: {type: [string, "null"], description: what a person does next}
        wants_ds: {type: boolean, description: false on the way back and after it}
        ds_ready: {type: boolean, description: ds is safe to give to the parent}
        changed: {type: boolean, description: "of an order: it changed something, or would"}
        done: {type: string, description: "of an order: what it did"}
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
              at_parent: {enum: ["yes", "no", partly, unknown, null], description: null of a zsk}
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
          properties: {tags: {type: array, items: {type: integer}, description: of its DS records}, watched: {type: boolean}, answered: {type: boolean, description: by all of its servers}, text: {type: string}}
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
      properties: {zone: {type: string}, asked: {type: integer, description: servers that are asked or told}}
    LatencyTable:
      type: object
      required: [policy, dry_run, table, networks, warnings, diagnostics]
      properties: {policy: {type: string}, dry_run: {type: boolean}, table: {enum: [pushed, file]}, networks: {type: integer, description: of a pushed table}, warnings: {type: integer}, diagnostics: {type: array, items: {$ref: "#/components/schemas/Diagnostic"}}}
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
        sets: {type: integer, description: record sets that were written beside its file}
        takes_sets: {type: boolean, description: "false = it has primaries, another signer's signatures, or no good file yet"}
        may_write: {type: boolean, description: "who asks is an admin, or an operator with a rule in its `updates`"}
        dnssec: {enum: [signed, incomplete, unsigned], description: "on this node; only of a zone that has dnssec or is signed, as the next two. incomplete = signatures are missing or have ended; unsigned = it has no keys here"}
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
        hidden: {type: string, description: "in lists, of one that is kept and not answered: why"}
    RecordStep:
      type: object
      additionalProperties: false
      required: [op]
      properties:
        op: {enum: [set, add, remove, clear, if_present, if_absent], description: "remove: the data, else the set, else all sets of the name. clear: all of the owner's; the only step then. if_*: prerequisites, of the zone as it is answered before any step"}
        name: {type: string, minLength: 1, description: "relative to the zone, @, or in full"}
        type: {type: string}
        data: {type: array, minItems: 1, items: {type: string}, description: "as in a zone file: a name without a final dot is relative, and a text needs its quotes"}
        ttl_seconds: {type: integer, minimum: 0, maximum: 34560000, default: 300}
        note: {type: string, maxLength: 2048, description: "the owner's own; left out, it stays"}
    RecordChange:
      type: object
      required: [zone, serial, dry_run, changed, changes]
      properties:
        zone: {type: string}
        serial: {type: integer, description: "the file's plus the changes; that of a signed zone with secondaries is served higher"}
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
        names: {type: integer, description: dynamic names that use it directly}
        balance:
          type: object
          description: of a balancing policy
          required: [state, weights]
          properties: {state: {type: [string, "null"]}, weights: {type: array, items: {type: object, required: [endpoint, configured, balanced], properties: {endpoint: {type: string}, configured: {type: integer}, balanced: {type: integer}}}}}
        latency:
          type: object
          description: of a latency policy
          required: [file, table, networks, changed]
          properties: {file: {type: [string, "null"]}, table: {enum: [none, file, pushed], description: which is in force}, networks: {type: integer}, changed: {$ref: "#/components/schemas/Time"}}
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
    Region:
      allOf: [{$ref: "#/components/schemas/RegionUsers"}]
      type: object
      required: [name, latitude, longitude, failure_domain, health, since, why, admin, effective_admin, moved, endpoints_total, endpoints_serving]
      properties: {name: {type: string}, latitude: {type: [number, "null"]}, longitude: {type: [number, "null"]}, failure_domain: {type: [string, "null"]}, health: {$ref: "#/components/schemas/HealthWord"}, since: {$ref: "#/components/schemas/Time", description: "of its health, as this node has seen it"}, why: {type: [string, "null"], description: it is not up}, admin: {$ref: "#/components/schemas/Admin"}, effective_admin: {enum: [auto, up, down, drain, drill, mixed]}, moved: {type: number, minimum: 0, maximum: 1, description: of its users, by a traffic shift}, endpoints_total: {type: integer}, endpoints_serving: {type: integer}}
    Geo:
      type: object
      required: [loaded, loaded_at, error, databases, networks_ipv4, networks_ipv6, locations, class_maps]
      properties:
        loaded: {type: boolean}
        loaded_at: {$ref: "#/components/schemas/Time"}
        error: {type: [string, "null"], description: "why the last load failed; the last good one stays in force"}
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
        emergency: {type: array, items: {$ref: "#/components/schemas/Emergency"}, description: "emergency drains that have not ended; only when there are any"}
        name: {type: string}
        type: {type: string}
        revision: {type: integer, description: of the answers}
        canary_rev: {type: integer, description: "only on a canary: it answers from this revision of the intent, but all here is by the one in force"}
        transfer:
          type: array
          description: "only where the client is sent beyond its first region, and that has a price"
          items: {type: object, required: [from, to, per_million_requests, currency, text], properties: {from: {type: string}, to: {type: string}, per_million_requests: {type: number}, currency: {type: string}, text: {type: string}}}
        client:
          type: object
          required: [subnet]
          description: "beside subnet, what geography knows of it"
          properties: {subnet: {type: string}, country: {type: [string, "null"]}, country_name: {type: [string, "null"]}, continent: {type: [string, "null"]}, subdivision: {type: [string, "null"]}, asn: {type: integer}, latitude: {type: number}, longitude: {type: number}}
        answer:
          type: object
          required: [rcode, records]
          description: "as a resolver gets it; of a weighted name one of those that clients get"
          properties:
            rcode: {type: string}
            records: {type: array, items: {type: object, required: [name, type, ttl_seconds, data], properties: {name: {type: string}, type: {type: string}, ttl_seconds: {type: integer}, data: {type: string}}}}
            scope: {type: integer, description: of the client subnet in the answer}
            extended_error: {type: object, required: [code, text], properties: {code: {type: integer}, text: {type: string}}}
        dnssec:
          type: object
          description: "of the answer and its proofs, for a resolver that validates; only in a signed zone"
          required: [signatures, missing]
          properties:
            signatures: {type: array, items: {type: object, required: [name, type, zone, key_tag, algorithm, from, until], properties: {name: {type: string}, type: {type: string}, zone: {type: string}, key_tag: {type: integer}, algorithm: {type: integer}, from: {$ref: "#/components/schemas/Time"}, until: {$ref: "#/components/schemas/Time"}}}}
            missing: {type: array, description: sets that go out without one, items: {type: object, required: [name, type], properties: {name: {type: string}, type: {type: string}}}}
        zone: {type: [string, "null"]}
        steps: {type: array, items: {type: string}}
        stages:
          type: array
          description: "the steps with their kind: passed = users do not go there, or get no answer; reached = this answers"
          items: {type: object, required: [text, kind], properties: {text: {type: string}, kind: {enum: [info, passed, reached]}}}
        route:
          type: array
          description: "this client's regions in order, each once, those that it never came to last; of a group's name the regions of its members; empty for a static name"
          items:
            type: object
            required: [region, state, why, km, share]
            properties:
              region: {type: string}
              state: {enum: [skipped, chosen, later]}
              why: {enum: [down, ordered, drained, held, standby, empty, full, shifted, lagging, unavailable, null], description: "ordered = down by an order; held = after a recovery; standby = weight 0; empty = no address of the family; unavailable = its group has no writer. Of a chosen one: why some go on (full, shifted), or what it is although nothing is better"}
              km: {type: [number, "null"], description: "null where the place is unknown or decides nothing"}
              share: {type: [number, "null"], minimum: 0, maximum: 1, description: "of such clients; null unless chosen"}
        alias: {type: string, description: whose records it has}
        group: {type: string}
        policy: {type: string, description: "of the first steered name on the way, as are all that follow"}
        steer: {type: string}
        class: {type: integer}
        preferences: {type: array, description: of each geographic policy, items: {type: object, required: [policy, regions], properties: {policy: {type: string}, regions: {type: array, items: {type: string}}, route_policy: {type: string}}}}
        scope: {type: integer}
        mode: {enum: [normal, backup, held, last_good, fail_open, fail_closed, nodata, inactive]}
        fail_open: {type: boolean}
        verdict:
          type: object
          description: whose verdict counted; only with health.local_verdicts
          required: [counted, home, out_of_reach]
          properties:
            counted: {enum: [local, global], description: "global, though some are out of reach: nothing else would be left"}
            home: {type: [string, "null"], description: the region whose user the client is}
            out_of_reach: {type: array, description: "from there, of what the policy leads to; at most 100", items: {type: object, required: [pool, endpoint, region, family, since, evidence], properties: {pool: {type: string}, endpoint: {type: string}, region: {type: string, description: of the endpoint}, family: {$ref: "#/components/schemas/Family"}, since: {$ref: "#/components/schemas/Time"}, evidence: {type: string}}}}
        options:
          type: array
          items:
            type: object
            required: [share, answers, endpoints]
            properties:
              share: {type: number}
              answers: {type: integer}
              endpoints: {type: array, items: {type: object, required: [pool, endpoint, region, address, weight], properties: {pool: {type: string}, endpoint: {type: string}, region: {type: string}, address: {type: string}, weight: {type: integer}}}}
              bucket: {type: integer, description: "sticky: the client's"}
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
        claimed: {anyOf: [{$ref: "#/components/schemas/IntentClaim"}, {type: "null"}], description: "with another repository or commit than the revision in force has, the same files make a revision too"}
    IntentClaim:
      type: object
      description: "what a pipeline says of a revision; not verified, unlike who. The audit entry has it as claimed in its after"
      required: [repository, commit]
      additionalProperties: false
      properties:
        repository: {type: string, minLength: 1, maxLength: 255, description: "one line; no address with a user, a token or a query"}
        commit: {type: string, pattern: "^[0-9a-f]{7,64}$"}
        signed_off_by: {type: [string, "null"], minLength: 1, maxLength: 255}
    IntentSummary:
      type: object
      required: [rev, parent, time, who, reason, bytes, files_count, summary]
      properties: {rev: {type: integer}, parent: {type: [integer, "null"]}, time: {$ref: "#/components/schemas/Time"}, who: {type: [string, "null"]}, reason: {type: [string, "null"]}, claimed: {$ref: "#/components/schemas/IntentClaim"}, taken_back: {type: [string, "null"], description: why it never came into force}, bytes: {type: integer}, files_count: {type: integer}, summary: {type: object, description: objects by kind, additionalProperties: {type: integer}}, current: {type: boolean}, served: {type: boolean, description: by this node}, here: {enum: [good, probation, kept, suspect, null], description: "what this node keeps it as; see kept of the status"}}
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
        taken_back: {type: [string, "null"], description: why it never came into force}
        claimed: {$ref: "#/components/schemas/IntentClaim"}
        damage: {type: [string, "null"], description: why the manifest cannot be read}
        current_rev: {type: integer}
        served_rev: {type: integer, description: by this node}
        served_since: {$ref: "#/components/schemas/Time"}
        problem: {type: [string, "null"], description: why this node does not serve current_rev}
        problem_since: {$ref: "#/components/schemas/Time"}
    Rollout:
      type: object
      required: [state]
      properties:
        state: {enum: [none, asking, node, region, passed, taken_back], description: "none: there has been no roll-out, and nothing else is told; asking: canaries are being chosen"}
        rev: {type: integer}
        base_rev: {type: integer, description: in force until it has passed}
        who: {type: string}
        began: {$ref: "#/components/schemas/Time"}
        since: {$ref: "#/components/schemas/Time"}
        wait_seconds: {type: number, description: of each step}
        steps: {type: array, items: {type: object, required: [step, region, nodes, found], properties: {step: {enum: [node, region]}, region: {type: string}, nodes: {type: array, items: {type: string}}, found: {type: [string, "null"], description: "what was measured, for people; null until the step has passed"}}}}
        proved: {type: boolean, description: a canary had users}
        why: {type: [string, "null"], description: it was taken back}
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
        endpoints: {type: object, description: of pools that stay, required: [before, removed], properties: {before: {type: integer}, removed: {type: integer}}}
        files: {type: array, items: {type: object, required: [name, change, added, removed, before, lines_added, lines_removed], properties: {name: {type: string}, change: {enum: [added, changed, removed]}, added: {type: integer}, removed: {type: integer}, before: {type: integer, description: lines}, lines_added: {type: array, items: {type: string}}, lines_removed: {type: array, items: {type: string}}, reordered: {type: boolean, description: the same lines in another order}, lines: {type: array, maxItems: 400, description: "GET /intent/diff: changed lines in their places with three around them, at most 4,000 of all files; number is the old one of a line that was removed, else the new one; a text is cut at 400 bytes", items: {type: object, required: [sign, number, text], properties: {sign: {enum: [" ", "+", "-"]}, number: {type: integer}, text: {type: string}}}}, lines_more: {type: integer, description: changed lines that are left out}, records: {type: object, description: "reload: of the zone or table, by name and type", required: [added, removed, before], properties: {added: {type: integer}, removed: {type: integer}, before: {type: integer}}}}}}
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
        begins: {type: array, description: "what gtm takes charge of with this revision; after an upgrade that makes a revision of unchanged files too", items: {type: object, required: [kind, name], properties: {kind: {type: string}, name: {type: string}}}}
        operations: {type: array, description: "those that have not ended; no revision takes their orders back", items: {$ref: "#/components/schemas/Operation"}}
        again: {type: object, description: "the files are those of an earlier revision, and what came after it is undone", required: [rev, undoes], properties: {rev: {type: integer}, undoes: {type: array, description: newest first, items: {type: object, required: [rev, who, reason, time], properties: {rev: {type: integer}, who: {type: [string, "null"]}, reason: {type: [string, "null"]}, time: {$ref: "#/components/schemas/Time"}}}}}}
        summary: {type: object, additionalProperties: {type: integer}}
        warnings: {type: integer}
        diagnostics: {type: array, items: {$ref: "#/components/schemas/Diagnostic"}}
    IntentPlan:
      description: "the item of what gtmctl diff --plan writes and gtmctl apply --plan reads: the answer to a dry run, with these members more"
      allOf: [{$ref: "#/components/schemas/IntentChange"}]
      required: [base_sha256, files_sha256, undoes, refused]
      properties:
        base_sha256: {type: string, description: "as files_sha256, of base_rev"}
        files_sha256: {type: string, description: "SHA-256 of the lines that sha256sum prints for the files, sorted by name"}
        claimed: {$ref: "#/components/schemas/IntentClaim"}
        undoes: {type: array, description: "revisions that the commit does not come from, newest first", items: {type: object, required: [rev, from, who, time, reason], properties: {rev: {type: integer}, from: {enum: [hand, other_commit, other_repository, same_commit], description: "same_commit: the commit itself, with other files"}, who: {type: [string, "null"]}, time: {$ref: "#/components/schemas/Time"}, reason: {type: [string, "null"]}, claimed: {$ref: "#/components/schemas/IntentClaim"}}}}
        refused: {type: boolean, description: "apply would be, for the sake of undoes"}
    Reload:
      type: object
      required: [dry_run, changed, sha256, warnings, diagnostics]
      properties: {dry_run: {type: boolean}, changed: {type: boolean}, sha256: {type: string}, warnings: {type: integer}, diagnostics: {type: array, items: {$ref: "#/components/schemas/Diagnostic"}}, diff: {$ref: "#/components/schemas/IntentDiff"}, trial: {$ref: "#/components/schemas/Trial"}, mass_delete: {type: array, description: "what needs allowMassDelete", items: {type: string}}}
    Trial:
      type: object
      description: "what a child process answered with the new configuration, beside the one in force on this node; both with every endpoint up and without orders"
      required: [outcome, reason, questions, changed, added, failing, recent, examples, load_seconds, answer_seconds, slowest_answer_seconds, memory_bytes]
      properties:
        outcome: {enum: [passed, untried], description: "untried: no child process could be started; one that fails is an error, 422"}
        reason: {type: [string, "null"], description: why it is untried}
        questions: {type: integer, description: that were compared}
        changed: {type: integer, description: "other records, or another TTL"}
        added: {type: integer, description: records where there were none}
        failing: {type: integer, description: "SERVFAIL, an answer that became empty, a name that is gone"}
        recent: {type: [object, "null"], description: "the same, weighted by the questions for dynamic names that this node got lately; null = none", required: [questions, changed_ratio, failing_ratio], properties: {questions: {type: integer}, changed_ratio: {type: number}, failing_ratio: {type: number}}}
        examples: {type: array, description: "up to 10, the worst first", items: {type: object, required: [name, type, client, change, before, after], properties: {name: {type: string}, type: {type: string}, client: {type: string}, change: {enum: [servfail, gone, empty, changed, added]}, before: {type: string}, after: {type: string}}}}
        load_seconds: {type: number, description: processor time}
        answer_seconds: {type: number, description: "processor time of one answer, with cold caches; the mean"}
        slowest_answer_seconds: {type: number}
        memory_bytes: {type: integer, description: "the most that it was seen to have; 0 = it ended before it was looked at"}
