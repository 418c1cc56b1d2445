import { expect, test } from 'vitest';
import { type StallTracking, trackStall } from './track-stall.js';

/** Each character is one sample: the wait's ID or `-` for none, and the number of writes or `-` if unknown. */
test.each([
  ['a frozen disk is stalled until the wait ends', 'aaaaaa--', '11111111', '....SS..'],
  ['a completed write ends the stall', 'aaaaaaaa', '11111122', '....SS..'],
  ['a periodic wakeup does not end the stall', 'aaaaabbb', '11111111', '....SSSS'],
  ['a network file system can stall', 'aaaaaaaa', '--------', '....SSSS'],
  ['an idle disk, or a process that gets no CPU, is not a stall', '--------', '11111111', '........'],
  ['a long wait for an overloaded disk is not a stall', 'aaaaaaaa', '11112222', '........'],
  ['a series of slow requests is not a stall', 'aaaabbbb', '--------', '........'],
])('%s', (_title, waits, writes, expected) => {
  let tracking: StallTracking | undefined;
  const verdicts = [...waits].map((id, at) => {
    tracking = trackStall(tracking, {
      waitIds: id === '-' ? [] : [id],
      completedWrites: writes[at] === '-' ? undefined : Number(writes[at]),
    });
    return tracking.isStalled ? 'S' : '.';
  });
  expect(verdicts.join('')).toBe(expected);
});
