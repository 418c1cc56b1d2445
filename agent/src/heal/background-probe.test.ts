import { type EtcdAdmin, EtcdError } from '@etcd-agent/etcd';
import { systemClock } from '@etcd-agent/platform';
import { expect, test } from 'vitest';
import { BackgroundProbe } from './background-probe.js';

function world() {
  const asked: { answer: () => void; fail: (kind: 'deadline' | 'permissionDenied') => void }[] = [];
  const admin = {
    status: () =>
      new Promise<void>((resolve, reject) => {
        asked.push({ answer: resolve, fail: (kind) => reject(new EtcdError(kind, 'https://a:1', 'no')) });
      }),
  } as unknown as EtcdAdmin;
  let woken = 0;
  const question = new BackgroundProbe(systemClock, () => {
    woken += 1;
  });
  return { admin, asked, question, woken: () => woken };
}

test('no background probe is sent if etcd responded to the previous poll', async () => {
  const { admin, asked, question } = world();
  expect(await question.silence(admin)).toBeUndefined();
  question.note('no answer');
  question.note(undefined);
  expect(await question.silence(admin)).toBeUndefined();
  expect(asked).toHaveLength(0);
});

test('an unresponsive etcd delays polls only briefly, and its response wakes the healer', async () => {
  const { admin, asked, question, woken } = world();
  question.note('no answer');
  expect(await question.silence(admin)).toBe('no answer');
  expect(await question.silence(admin)).toBe('no answer');
  expect(asked, 'one probe at a time').toHaveLength(1);
  asked[0]!.fail('deadline');
  expect(await question.silence(admin), 'the latest failure reason').toBe('no');
  expect(woken()).toBe(0);
  const next = question.silence(admin);
  asked[1]!.answer();
  expect(await next).toBeUndefined();
  expect(woken()).toBe(1);
});

test('a permission error counts as a response', async () => {
  const { admin, asked, question } = world();
  question.note('no answer');
  const silence = question.silence(admin);
  asked[0]!.fail('permissionDenied');
  expect(await silence).toBeUndefined();
});
