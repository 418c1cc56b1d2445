import type { ServiceExit } from '@etcd-agent/platform';
import type { OutageCause } from '@etcd-agent/protocol';
import { describe, expect, test } from 'vitest';
import type { OwnSample } from './outage-sample.js';
import { OwnOutages, type ProcessFacts } from './own-outages.js';
import { PeerOutages } from './peer-outages.js';
import { type OutageMemory, resumeOutage } from './resume-outage.js';

const running: ProcessFacts = { pid: 1, exits: [], work: undefined, isBlocking: false };

function poll(second: number, result: OwnSample['result'], cause: OutageCause = 'unknown'): OwnSample {
  const fromMs = second * 1_000;
  const untilMs = fromMs + (result === 'timedOut' ? 2_000 : 0);
  const sign = { cause, detail: '' };
  return { node: 'a', result, fromMs, untilMs, stillDownMs: fromMs, revision: '7', sign };
}

function restartedAfter(second: number, kind: ServiceExit['kind'], status = ''): ProcessFacts {
  return { ...running, pid: 2, exits: [{ atMs: second * 1_000, kind, status }] };
}

/** A member that served at second 100, followed by the given polls. */
function after(...samples: OwnSample[]): OwnOutages {
  const outages = new OwnOutages('a', undefined);
  for (const sample of [poll(100, 'served'), ...samples]) outages.add(sample, running);
  return outages;
}

const timeouts = (cause?: OutageCause) => [105, 110, 115, 120].map((at) => poll(at, 'timedOut', cause));

describe('an outage of the local member', () => {
  test('is bounded by the polls around it, and has no cause without evidence', () => {
    expect(after(...timeouts()).add(poll(125, 'served'), running)).toEqual({
      member: 'a',
      basis: 'own',
      cause: 'unknown',
      detail: '',
      servedMs: 100_000,
      downMs: 105_000,
      stillDownMs: 120_000,
      backMs: 125_000,
    });
  });

  test('is not recorded for one failed read, for unclear polls, or before the member has ever served', () => {
    expect(after(poll(105, 'timedOut')).add(poll(112, 'served'), running)).toBeUndefined();
    expect(after(poll(105, 'unclear')).add(poll(160, 'served'), running)).toBeUndefined();
    const joining = new OwnOutages('a', undefined);
    for (const sample of timeouts()) joining.add(sample, running);
    expect(joining.add(poll(125, 'served'), running)).toBeUndefined();
  });

  test('is not recorded if writes commit while the reads time out', () => {
    const outages = after();
    const ended = timeouts().map((sample, at) => outages.add({ ...sample, revision: `${at}` }, running));
    expect([...ended, outages.current()].filter(Boolean)).toEqual([]);
  });

  test.each([
    ['signalled', 'SIGKILL', undefined, { cause: 'exit', detail: 'SIGKILL' }],
    ['exited', '2', undefined, { cause: 'exit', detail: 'status 2' }],
    ['outOfMemory', '', undefined, { cause: 'outOfMemory' }],
    ['stop', '', undefined, { cause: 'stopped' }],
    ['agentStop', '', 'coordinator restart', { cause: 'planned', detail: 'coordinator restart' }],
    ['signalled', 'SIGKILL', 'coordinator restart', { cause: 'exit' }],
  ] as const)('between two polls is found from the exit %s %s, during %s', (kind, status, work, expected) => {
    const facts = { ...restartedAfter(102, kind, status), work };
    expect(after().add(poll(105, 'served'), facts)).toMatchObject(expected);
  });

  test('keeps the cause that began it, although the agent ended it with a restart', () => {
    const outages = after(...timeouts());
    outages.noteBlocked(104_000, 120_000);
    expect(outages.add(poll(125, 'served'), restartedAfter(121, 'agentStop'))).toMatchObject({
      cause: 'disk',
    });
    const hung = after(...timeouts()).add(poll(125, 'served'), restartedAfter(121, 'agentStop'));
    expect(hung).toMatchObject({ cause: 'unknown' });
  });

  test('is not blamed on a brief or late wait for the disk', () => {
    for (const [sinceMs, untilMs] of [
      [106_000, 107_000],
      [118_000, 124_000],
    ] as const) {
      const outages = after(...timeouts());
      outages.noteBlocked(sinceMs, untilMs);
      expect(outages.add(poll(125, 'served'), running)).toMatchObject({ cause: 'unknown' });
    }
  });

  test('is blamed on the network only if the sign outlasts an election', () => {
    const served = poll(125, 'served');
    expect(after(...timeouts('peerTraffic')).add(served, running)).toMatchObject({ cause: 'peerTraffic' });
    const election = after(poll(105, 'timedOut', 'peerTraffic'));
    expect(election.add(served, running)).toBeUndefined();
  });

  test('is a pause if neither the agent nor etcd ran, although no poll has failed', () => {
    const pause = { servedMs: 101_000, downMs: 102_000, stillDownMs: 118_000 };
    const outages = after();
    outages.notePause(pause, false);
    expect(outages.add(poll(119, 'served'), running)).toMatchObject({ ...pause, basis: 'timer' });
    expect(after().notePause(pause, true)).toMatchObject({ basis: 'agentTimer' });
  });
});

describe('a starting agent', () => {
  const memory: OutageMemory = { bootId: 'old', servedMs: 100_000, open: [] };
  const start = { member: 'a', boot: { id: 'new', atMs: 370_000 }, servedMs: 100_000, etcdStartMs: 400_000 };

  test('inherits no outage from its own restart', () => {
    expect(resumeOutage(memory, { ...start, boot: { id: 'old', atMs: 0 } })).toBeUndefined();
  });

  test('dates a power cut from the last time that the member served', () => {
    expect(resumeOutage(memory, start)).toMatchObject({
      cause: 'reboot',
      servedMs: 100_000,
      downMs: 190_000,
      stillDownMs: 400_000,
    });
  });

  test("attributes a reboot to the coordinator's command", () => {
    const stop = { work: 'coordinator restart' };
    expect(resumeOutage({ ...memory, stop }, start)).toMatchObject({
      cause: 'planned',
      detail: stop.work,
      downMs: 370_000,
    });
  });

  test('keeps the cause of an outage that a reboot ended', () => {
    const outages = after(...timeouts());
    outages.noteBlocked(104_000, 120_000);
    const open = [{ ...outages.current()!, voters: 3 }];
    expect(resumeOutage({ ...memory, open }, start)).toMatchObject({ cause: 'disk' });
  });
});

describe('an unreachable peer', () => {
  const probe = (second: number, result: OwnSample['result']) => ({ ...poll(second, result), node: 'b' });

  test.each([
    ['served', 'witness'],
    ['timedOut', 'minority'],
  ] as const)('is reported while the local member has %s as a %s', (own, basis) => {
    const peers = new PeerOutages([]);
    peers.add([probe(100, 'served')], poll(100, 'served'));
    for (const at of [105, 115]) peers.add([probe(at, 'timedOut')], poll(at, own));
    expect(peers.add([probe(120, 'served')], poll(120, 'served'))).toMatchObject([
      { member: 'b', basis, servedMs: 100_000, downMs: 105_000, stillDownMs: 115_000, backMs: 120_000 },
    ]);
  });

  test('has no outage after its removal', () => {
    const peers = new PeerOutages([]);
    peers.add([probe(100, 'served')], poll(100, 'served'));
    peers.add([probe(105, 'timedOut')], poll(105, 'served'));
    expect(peers.add([], poll(110, 'served'))).toMatchObject([{ backMs: 110_000 }]);
    expect(peers.current()).toEqual([]);
  });
});
