import { expect, it } from 'vitest';
import { type ClientCertificateFacts, planClientCertificate } from './plan-client.js';

const facts: ClientCertificateFacts = {
  issued: [],
  blockingRotation: undefined,
  directory: '/app',
  isForeign: false,
  publicKeySha256: undefined,
};

it.each(['1y', '90', '3m'])('--expiry %s is a usage error that suggests days', (expiry) => {
  expect(() => planClientCertificate({ name: 'app', expiry }, facts)).toThrow(
    expect.objectContaining({
      parts: expect.objectContaining({ exit: 'usage', what: expect.stringContaining('90d') }),
    }),
  );
});

it.each(['6m', '2160h'])('--expiry %s is accepted', (expiry) => {
  expect(planClientCertificate({ name: 'app', expiry }, facts).expiry).toBe(expiry);
});
