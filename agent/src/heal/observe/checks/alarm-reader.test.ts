import { expect, test } from 'vitest';
import type { ClusterObservation } from '../cluster/observe-cluster.js';
import { AlarmReader } from './alarm-reader.js';

/** Observes a member once a second, and returns the seconds at which the alarms were requested. */
async function pollTimes(version: string, errors: string[], seconds: number): Promise<number[]> {
  const reader = new AlarmReader();
  const times: number[] = [];
  for (let second = 0; second <= seconds; second++) {
    const alarms = async () => {
      times.push(second);
      return [];
    };
    const endpoints = [{ admin: { alarms }, list: [], status: { version, errors } }];
    await reader.read({ endpoints } as unknown as ClusterObservation, second * 1_000);
  }
  return times;
}

test('etcd 3.3, whose status omits alarms, is polled once a minute', async () => {
  expect(await pollTimes('3.3.25', [], 120)).toEqual([0, 60, 120]);
});

test('a later etcd is polled only while its status reports an alarm', async () => {
  expect(await pollTimes('3.4.23', [], 120)).toEqual([]);
  expect(await pollTimes('3.4.23', ['alarm:NOSPACE'], 6)).toEqual([0, 3, 6]);
});
