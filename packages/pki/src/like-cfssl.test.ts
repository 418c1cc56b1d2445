import { expect, test } from 'vitest';
import { readCfsslConfigJson, readCsrJson } from './cfssl/cfssl-json.js';
import { readCertificate } from './read/read-certificate.js';
import { now } from './testdata/samples.js';
import { emulateCfssl } from './testing/like-cfssl.js';

const config = readCfsslConfigJson(
  '{"signing":{"default":{"usages":["signing","server auth"],"expiry":"87600h"}}}',
  'config',
);

test('a leaf can outlive its CA, as in cfssl, and the result has a warning', async () => {
  const caCsr = readCsrJson('{"CN":"ca","hosts":["10.0.0.1"]}', 'ca');
  const generated = await emulateCfssl({ caCsr, config, csr: readCsrJson('{"CN":"x"}', 'csr'), now });
  const end = (pem: string) => readCertificate(pem).notAfter.getTime();
  expect(end(generated.certificate) - end(generated.authority.certificate)).toBe(43_800 * 3_600_000);
  expect(generated.notes).toEqual([
    expect.stringContaining('its CA ends at 2031-'),
    expect.stringContaining('a CA is not a server'),
    expect.stringContaining('has no hosts'),
  ]);
});

test('issuing from cfssl files with a host name and a long-lived CA produces no warnings', async () => {
  const caCsr = readCsrJson('{"CN":"ca","ca":{"expiry":"87600h"}}', 'ca');
  const generated = await emulateCfssl({
    caCsr,
    config,
    csr: readCsrJson('{"CN":"x","hosts":["x.example"]}', 'csr'),
    now,
  });
  expect(generated.notes).toEqual([]);
});

test('an unknown signing profile is rejected with the list of available profiles', async () => {
  const csr = readCsrJson('{"CN":"x"}', 'csr');
  await expect(emulateCfssl({ caCsr: csr, config, csr, now, profile: 'sever' })).rejects.toThrow(
    'there are: default',
  );
});
