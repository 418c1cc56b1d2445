import { expect, it } from 'vitest';
import { redactForSharing } from './redaction.js';

it.each([
  [
    'etcd 3.5, a slow read',
    String.raw`{"level":"warn","took":"1.2s","prefix":"read-only range ","request":"key:\"/registry/secrets/a\\\"b\" range_end:\"c\" ","response":"range_response_count:1"}`,
    '{"level":"warn","took":"1.2s","prefix":"read-only range ","request":"[request removed]',
  ],
  [
    'etcd 3.3, a slow read',
    'etcdserver: read-only range request "key:\\"/registry/pods\\" " with result "count:1" took too long',
    'etcdserver: read-only range request "[request removed]',
  ],
  [
    'a slow write',
    `"request":"header:<ID:1 > put:<key:"a" value_size:3 >","took":"2s"`,
    `"request":"header:<ID:1 > put:<[request removed]`,
  ],
  [
    'a slow user add',
    'request "auth_user_add:<name:"alice" password:"secret" >" took too long',
    'request "auth_user_add:<[request removed]',
  ],
  [
    'the user of a slow write',
    String.raw`"request":"header:<ID:1 username:\"alice\" auth_revision:5 > put:<key:\"a\" >"`,
    '"request":"header:<ID:1 [request removed]',
  ],
  [
    'the trace of a slow read',
    '"msg":"trace[1] range","detail":"{range_begin:/registry/secrets/a; range_end:; response_count:1; }"',
    '"msg":"trace[1] range","detail":"[request removed]',
  ],
  [
    'the trace of a slow write',
    '"msg":"trace[1] put","detail":"{key:/registry/secrets/a; req_size:25; }"',
    '"msg":"trace[1] put","detail":"[request removed]',
  ],
  ['a new user', '"msg":"added a user","user-name":"alice"}', '"msg":"added a user",[request removed]'],
  ['a quoted name in the topology', '  - name: "etcd0"', '  - name: "etcd0"'],
  ['a line without a request', 'ready to serve client requests', 'ready to serve client requests'],
])('removes only request contents from a log line: %s', (_what, line, shared) => {
  expect(redactForSharing(`${line}\nnext`)).toBe(`${shared}\nnext`);
});

it('a private key is removed', () => {
  const key = '-----BEGIN EC PRIVATE KEY-----\nMHcCAQEE\n-----END EC PRIVATE KEY-----';
  expect(redactForSharing(`before ${key} after`)).toBe('before [redacted] after');
});

it.each([
  'added a new user: alice',
  'deleted a user: alice',
  'changed a password of a user: alice',
  'granted role app to user alice',
  'revoked role app from user alice',
  'user alice is already granted role app',
  'authentication failed, invalid password for user alice',
  'invalid authentication request to user alice was issued',
  'invalid user name (alice) for permission checking',
  'deleting token alice.12 for user alice',
  'authorized alice, token is alice.12',
  'revoked key /alice from role app',
  "role app's permission of key /alice is updated as READ",
])('removes user names, tokens and keys from a plain-text auth message: %s', (message) => {
  expect(redactForSharing(`${message}\nnext`)).toMatch(/^(?!.*alice).+ \[request removed\]\nnext$/);
});

it.each([
  `"steps":["trace[1] 'marshal mvccpb.KeyValue' {req_type:put; key:/alice; req_size:25; } (duration: 1s)"]`,
  `"steps":["trace[1] 'range keys from bolt db' {req_type:range; range_begin:/alice; range_end:; }"]`,
  '"msg":"revoked a permission on range","role-name":"app","key":"/alice","range-end":"/alice0"}',
  '"msg":"range failed to find revision pair","key":"alice=="}',
  '"msg":"failed","keys":["/alice"]}',
  '"msg":"failed","request key":"/alice"}',
  '"msg":"found command name","common-name":"alice"}',
  String.raw`"message":"etcd exited: {\"level\":\"panic\",\"key\":\"/alice\"}"`,
])('removes keys from trace steps and log fields: %s', (line) => {
  expect(redactForSharing(`${line}\nnext`)).toMatch(/^(?!.*alice).+\[request removed\]\nnext$/);
});

it.each(['pki: { key: { algo: ecdsa } }', '{"keys":12,"key":"[redacted]","msg":"saved"}'])(
  'keeps %s',
  (line) => {
    expect(redactForSharing(line)).toBe(line);
  },
);
