/** Tests error formatting and the exit codes that scripts rely on. */
import { DialError } from '@etcd-agent/platform';
import { Fault, LinkError } from '@etcd-agent/protocol';
import { describe, expect, it } from 'vitest';
import { formatFailure } from '../cli/output/format-failure.js';
import { combineNodeFailures } from '../cluster/link/connect.js';
import { toNodeFailure } from '../cluster/link/dial-error.js';
import { nodeAddresses } from '../testing/bootstrap-scenarios.js';
import { exitCodes, Failure } from './failure.js';

const [n0, n1] = nodeAddresses(2) as [
  ReturnType<typeof nodeAddresses>[number],
  ReturnType<typeof nodeAddresses>[number],
];

it('exit codes are stable', () => {
  expect(exitCodes).toEqual({
    ok: 0,
    failed: 1,
    usage: 2,
    degraded: 3,
    noQuorum: 4,
    unreachable: 5,
    refused: 6,
    identity: 7,
    pending: 8,
    interrupted: 130,
  });
});

describe('a failed request to a node', () => {
  const refusedPort = new DialError(
    'connect',
    'connect ECONNREFUSED 10.0.0.10:2400',
    undefined,
    'ECONNREFUSED',
  );
  it.each([
    ['a closed port', refusedPort, 5, /not running/],
    [
      'a host that is down',
      new DialError('connect', 'EHOSTUNREACH', undefined, 'EHOSTUNREACH'),
      5,
      /host is down/,
    ],
    ['a handshake timeout', new DialError('timeout', 'Opening handshake has timed out'), 5, /host is down/],
    ['an untrusted certificate', new DialError('tls', 'self-signed certificate'), 7, /intercepted/],
    ['another node at its address', new DialError('identity', 'it is agent n1'), 7, /intercepted/],
    [
      'an agent that rejects the client certificate',
      new DialError('refused', 'not of this agent CA', 401),
      7,
      /different state directory/,
    ],
    [
      'a clock that is two years behind',
      new DialError('refused', 'CERT_NOT_YET_VALID', 401, undefined, -63_072_000_000),
      7,
      /clock.*not yet valid/,
    ],
    ['a closed link', new LinkError('closed', 'the link was closed'), 5, /went down/],
    ['a refusal', new Fault('refused', 'data is still there', 'move it'), 6, undefined],
    ['a stale generation', new Fault('staleGeneration', 'generation 1 is older than 2'), 6, undefined],
    ['a full disk', new Fault('failed', 'ENOSPC: no space left on device'), 1, undefined],
    ['an unexpected error', new Error('boom'), 1, undefined],
  ])('reports the node, its address and the right exit code for %s', (_what, error, exit, cause) => {
    const { exitCode, parts } = toNodeFailure(n0, error);
    expect(exitCode).toBe(exit);
    expect(parts.where).toEqual(['n0 (10.0.0.10 port 2400)']);
    expect(parts.what).toContain('n0');
    if (cause !== undefined) expect(parts.cause).toMatch(cause);
  });

  it("uses the agent's hint as the next step", () => {
    expect(toNodeFailure(n0, new Fault('refused', 'no', 'do this')).parts.next).toBe('do this');
  });

  it('lists every failed node and uses the most severe exit code', () => {
    const failure = combineNodeFailures([
      { nodeAddress: n0, failure: toNodeFailure(n0, refusedPort) },
      { nodeAddress: n1, failure: toNodeFailure(n1, new DialError('identity', 'it is agent n7')) },
    ]);
    expect(failure.exitCode).toBe(exitCodes.identity);
    expect(failure.parts.what).toBe('the operation failed on 2 nodes');
    expect(failure.parts.where!.map((line) => /n\d/.exec(line)![0])).toEqual(['n0', 'n1']);
    expect(failure.parts.next!.split('\n')).toHaveLength(2);
  });
});

describe('error output', () => {
  it('prints the error, location, cause and next step on separate lines', () => {
    const { text, exitCode } = formatFailure(
      new Failure({
        exit: 'refused',
        what: 'it is so',
        where: ['a:1', 'b:2'],
        cause: 'because',
        next: 'one\ntwo',
      }),
    );
    expect(exitCode).toBe(6);
    expect(text).toBe(
      'error: it is so\n  where: a:1\n  where: b:2\n  cause: because\n  next:  one\n         two\n',
    );
  });

  it('omits the stack trace of an unexpected error and explains how to get it', () => {
    const { text, exitCode } = formatFailure(new TypeError('x is undefined'));
    expect(exitCode).toBe(1);
    expect(text).toBe(
      'error: x is undefined\n  next:  run again with COORDINATOR_DEBUG=1 to get a stack trace, and report the bug\n',
    );
  });
});
