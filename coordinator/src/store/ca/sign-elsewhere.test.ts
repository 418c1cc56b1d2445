import { expect, it } from 'vitest';
import { signElsewhere } from './sign-elsewhere.js';

const asked = {
  ...{ name: 'etcd0-server', request: 'a request', subject: { CN: 'etcd', names: [] }, hosts: [] },
  ...{ usages: ['client auth'] as const, now: new Date() },
};

const answer = (program: readonly string[]) =>
  signElsewhere({ program }, { known: '', chain: '' }, asked, 300);

it('a program that hangs is ended with everything that it has started', async () => {
  const began = performance.now();
  await expect(answer(['sh', '-c', 'sleep 30 & sleep 30'])).rejects.toThrow(
    'no certificate etcd0-server: sh has not answered within 0.3 s',
  );
  expect(performance.now() - began).toBeLessThan(5_000);
});

it('one that is not there, or says nothing, is named', async () => {
  await expect(answer(['/no/such/program'])).rejects.toThrow('/no/such/program cannot be run');
  await expect(answer(['true'])).rejects.toThrow('true answers with another certificate');
});
