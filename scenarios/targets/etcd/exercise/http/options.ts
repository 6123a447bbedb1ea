/*
 * The options of the HTTP interfaces of Faultline's member: methods, query fields and headers. Each row of these tables is
 * a request with its right answer on a healthy cluster. The fields of the gateway's messages follow from their schema.
 */
import { cutText } from "../../../../../core/text.ts";
import { base64Encode } from "../../../../../core/wire/any-message.ts";
import { Cluster, Maintenance } from "../../../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import type { Work } from "../../../../run/work.ts";
import { hasShortTokens, withAuthentication } from "../authentication.ts";
import type { HttpOptions, MemberApi } from "../story/member-api.ts";
import { CallFailed, Mismatch } from "../story/outcomes.ts";
import { bytesOf, type Exercise, expectEqual, type Story } from "../story/story.ts";
import { v2Options } from "./v2-options.ts";

/** The text of the answer must match `text`. */
type Row = readonly [request: `${string} /${string}`, status: number, text: RegExp, options?: HttpOptions];

const browser = { accept: "text/html" };
const range = (headers: HttpOptions["headers"] = {}): HttpOptions => ({ body: '{"key":"AA=="}', headers });
const json = (value: object): HttpOptions => ({
  body: JSON.stringify(value),
  headers: { "content-type": "application/json" },
});

const ofProbes: readonly Row[] = [
  ["GET /health?exclude=NOSPACE&serializable=true", 200, /"health":"true"/],
  ["GET /livez?verbose", 200, /^\[\+\]serializable_read ok\nok\n$/],
  ["GET /livez?verbose&exclude=serializable_read", 200, /^ok\n$/],
  ["GET /readyz?verbose&exclude=data_corruption&exclude=non_learner", 200, /^(\[\+\]\w+_read ok\n){2}ok\n$/],
  ...["serializable_read", "linearizable_read", "data_corruption", "non_learner"].map(
    (check): Row => [`GET /readyz/${check}?verbose`, 200, new RegExp(`^\\[\\+\\]${check} ok\nok\n$`)],
  ),
  ["GET /livez/linearizable_read", 404, /not found/],
  ...["health", "readyz", "version", "debug/vars"].map((path): Row => [`POST /${path}`, 405, /Not Allowed/]),
];

const ofPages: readonly Row[] = [
  ["GET /", 404, /not found/],
  ["GET /", 200, /<form/, { headers: browser }],
  ["GET /?prefix=a%26b", 200, /value="a&(amp|#38);b"/, { headers: browser }],
  ["GET /debug//vars?a=1", 307, /href="\/debug\/vars\?a=1"/],
  ["OPTIONS /version", 200, /^$/],
  ["POST /v3/kv/range", 403, /--cors/, range({ origin: "http://page.test" })],
  [
    "POST /v3alpha/kv/range",
    404,
    /member.test\/v3\/kv\/range/,
    { headers: { host: "member.test" }, protocol: "http1" },
  ],
  ["PUT /config/local/log", 404, /--log-level=warn/, json({ Level: "WARNING" })],
  ["PUT /v2/auth/users/alice", 404, /user add alice/],
  ["DELETE /v2/auth/enable", 404, /auth disable/],
];

const ofGateway: readonly Row[] = [
  ["GET /v3", 307, /href="\/v3\/"/],
  ["POST /v3/", 404, /Not Found/],
  ["GET /v3/kv/range", 501, /Method Not Allowed/],
  ["POST /v3beta/kv/range", 200, /"revision"/, range()],
  ["POST /v3/kv/range", 200, /"revision"/, range({ "grpc-timeout": "1M", "grpc-metadata-hasleader": "true" })],
  ["POST /v3/kv/range", 200, /"revision"/, range({ "grpc-metadata-client-api-version": "3.5" })],
  ["POST /v3/kv/range", 400, /invalid grpc-timeout/, range({ "grpc-timeout": "soon" })],
  ["POST /v3/kv/range", 400, /key is not provided/],
  ["POST /v3/kv/range", 400, /"code":3/, { body: '{"key":' }],
  ["POST /v3/kv/range", 400, /"code":3/, json({ key: 1 })],
];

const ofProfiles: readonly Row[] = [
  ["GET /debug/pprof/cmdline", 200, /--enable-pprof/],
  ["GET /debug/pprof/goroutine", 501, /only in Go/],
  ["GET /debug/pprof/other", 404, /Unknown profile/],
  ["GET /debug/pprof/profile?seconds=0", 400, /seconds/],
  ["GET /debug/pprof/profile?seconds=0.02", 200, /"nodes"/],
  ["GET /debug/pprof/heap?seconds=0.02", 200, /"head"/],
];

/** The requests to API v2 that change nothing. */
const ofV2: readonly Row[] = [
  ["HEAD /v2/keys", 200, /^$/],
  ["HEAD /v2/keys/missing", 404, /^$/],
  ["HEAD /v2/machines", 200, /^$/],
  ["PATCH /v2/keys/k", 405, /Not Allowed/],
  ["DELETE /v2/keys/?recursive=true", 400, /"errorCode":107/],
  ["PUT /v2/keys/k?prevValue=", 400, /"errorCode":201/],
  ["PUT /v2/keys/k?ttl=-1", 400, /"errorCode":202/],
  ["PUT /v2/keys/k?prevIndex=x", 400, /"errorCode":203/],
  ["GET /v2/keys/k?waitIndex=x", 400, /"errorCode":203/],
  ["PUT /v2/keys/k?wait=true", 400, /"errorCode":209/],
  ["PUT /v2/keys/k?dir=maybe", 400, /"errorCode":209/],
  ["PUT /v2/keys/k?value=%zz", 400, /"errorCode":210/],
  ["PUT /v2/keys/k", 400, /"errorCode":210/, json({ value: 1 })],
  ["PUT /v2/keys/k?refresh=true&ttl=9&value=1", 400, /"errorCode":211/],
  ["PUT /v2/keys/k?refresh=true", 400, /"errorCode":212/],
  ["POST /v2/keys/k", 403, /--cors/, { headers: { origin: "http://page.test" } }],
  ["GET /v2/members/other", 404, /Not found/],
  ["POST /v2/members", 415, /Content-Type/],
  ["POST /v2/members", 400, /no list of URLs/, json({})],
  ["POST /v2/members", 400, /invalid peerURLs/, json({ peerURLs: ["no URL"] })],
  ["DELETE /v2/members/none", 404, /No such member/],
];

export const httpOptions: Exercise = function* (story) {
  const { hasV2, skip, isOwn, cluster } = story.stage;
  if (!isOwn || cluster.hasCertificates) return skip("it needs Faultline's member without TLS");
  const member = story.anyMember();
  yield* expectAnswers(member, [...ofProbes, ...ofPages, ...ofGateway]);
  if ((yield* member.http("GET", "/debug/pprof")).status === 200) yield* expectAnswers(member, ofProfiles);
  else skip("the profiles need the flag --enable-pprof");
  if (hasV2) {
    yield* expectAnswers(member, ofV2);
    // The leader can change between the requests.
    for (const each of story.stage.members()) yield* story.eventually(() => expectOwnRecord(each));
    yield* v2Options(story);
  } else skip("API v2 needs the flag --enable-v2");
  if (hasShortTokens(story)) skip("the tokens of this plan expire too soon");
  else yield* withAuthentication(story, () => expectLogins(story, member));
};

function* expectAnswers(member: MemberApi, rows: readonly Row[]): Work {
  for (const [request, status, text, options] of rows) {
    const [verb = "", path = ""] = request.split(" ");
    const answer = yield* member.http(verb, path, { token: "", ...options });
    if (answer.status === status && text.test(answer.text)) continue;
    const what = `${request} at ${member.name}`;
    // An election can cause such an answer, so the story gets another attempt.
    if (answer.status >= 500) throw new CallFailed(what, answer.text);
    const got = `${answer.status} ${JSON.stringify(cutText(answer.text, 200))}`;
    throw new Mismatch("http-differs", `the answer to ${what}: got ${got}, expected ${status} with ${text}`, request);
  }
}

/** API v2 describes the member as API v3 does, and accepts its present URLs as an update. */
function* expectOwnRecord(member: MemberApi): Work {
  const { leader } = yield* member.call(Maintenance.method.status, {});
  const { members } = yield* member.call(Cluster.method.memberList, {});
  const own = members.find(({ name }) => name === member.name);
  if (own === undefined) throw new CallFailed(`MemberList at ${member.name}`, "it does not list its own name");
  const [id, { peerURLs }] = [own.ID.toString(16), own];
  yield* expectAnswers(member, [
    ["GET /v2/stats/self", 200, new RegExp(`"id":"${id}".*"leader":"${leader.toString(16)}"`)],
    leader === own.ID ? ["GET /v2/stats/leader", 200, /"followers"/] : ["GET /v2/stats/leader", 403, /not current/],
    [`PUT /v2/members/${id}`, 204, /^$/, json({ peerURLs })],
    ["PUT /v2/members/1", 404, /No such member/, json({ peerURLs })],
    ["GET /v2/members", 200, new RegExp(`"id":"${id}","name":"${own.name}"`)],
  ]);
}

/** Each place for a credential must accept that of root, and refuse a wrong one. */
function* expectLogins({ stage }: Story, member: MemberApi): Work {
  for (const isRight of [true, false]) {
    const [token, status] = isRight ? [member.session.token, 200] : ["wrong", 401];
    const password = `Basic ${base64Encode(bytesOf(isRight ? "root:root" : "root:wrong"))}`;
    const pages = stage.hasV2 ? (["GET /", "GET /v2/keys"] as const) : (["GET /"] as const);
    yield* expectAnswers(member, [
      ["POST /v3/kv/range", status, /./, range({ authorization: token })],
      ["POST /v3/kv/range", status, /./, range({ "grpc-metadata-token": token })],
      ...pages.flatMap((page) =>
        [token, password].map((authorization): Row => [page, status, /./, { headers: { ...browser, authorization } }]),
      ),
    ]);
    if (!stage.cluster.hasWebSockets) continue;
    for (const headers of [{ cookie: `a=b; token=${token}` }, { "sec-websocket-protocol": `Bearer,${token}` }]) {
      const options = { ...range(headers), token: "", protocol: "webSocket" } as const;
      const [line = ""] = yield* member.httpLines("POST", "/v3/kv/range", 1, options);
      const what = `whether a WebSocket with ${isRight ? "root's" : "a wrong"} token in ${Object.keys(headers)} is served`;
      expectEqual("http-differs", what, line.includes('"revision"'), isRight);
    }
  }
}
