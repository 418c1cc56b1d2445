import { expect, test } from 'vitest';
import { Failure } from '../../../base/failure.js';
import { threeNodeTopology } from '../../../testing/topologies.js';
import { changesMembers } from '../changes/change-rules.js';
import { diffTopologies } from '../changes/differences.js';
import { parseTopology } from '../read.js';
import { topologyTemplate } from '../template.js';

const read = (text: string) => parseTopology(text, 'c.yaml', () => '').topology;
const withSection = (section: string) => read(`${threeNodeTopology}\nmaintenance: ${section}\n`);

function problems(section: string): string {
  try {
    withSection(section);
    return '';
  } catch (error) {
    if (error instanceof Failure) return (error.parts.where ?? []).join('\n');
    throw error;
  }
}

test('automatic maintenance is off without the maintenance section, and an empty section does not enable compaction', () => {
  expect(read(threeNodeTopology).maintenance).toBeUndefined();
  expect(withSection('{}').maintenance).toEqual({
    minReclaimableBytes: 100 * 1024 ** 2,
    minReclaimablePercent: 50,
  });
});

test('the template enables maintenance, and its example window is valid', () => {
  expect(read(topologyTemplate.replace('# window:', 'window:')).maintenance).toMatchObject({
    emergencyRetention: 'auto',
    window: { days: ['sat', 'sun'], from: '22:00', to: '04:00', timeZone: 'Europe/Berlin' },
  });
});

test('adding, changing or removing the maintenance section does not change the etcd members', () => {
  const off = read(threeNodeTopology);
  const on = withSection('{}');
  const other = withSection('{ window: { from: 22:00, to: 04:00 } }');
  for (const changes of [diffTopologies(off, on), diffTopologies(on, other), diffTopologies(other, off)]) {
    expect(changes).not.toEqual([]);
    expect(changesMembers(changes)).toBe(false);
  }
});

test.each([
  ['true', 'maintenance'],
  ['{ emergencyRetention: 1h }', 'is neither auto nor'],
  ['{ emergencyRetention: 0 }', 'emergencyRetention'],
  ['{ emergencyRetension: 1000 }', 'emergencyRetension'],
  ['{ minReclaimablePercent: 0.5 }', 'minReclaimablePercent'],
  ['{ minReclaimableBytes: 100 }', 'minReclaimableBytes'],
  ['{ window: { from: "22:00" } }', 'window.to'],
  ['{ window: { from: "22:00", to: "24:00" } }', 'window.to'],
  ['{ window: { from: "22:00", to: "22:00" } }', 'window.to'],
  ['{ window: { from: 2, to: "04:00" } }', 'window.from'],
  ['{ window: { from: "22:00", to: "04:00", days: [] } }', 'window.days'],
  ['{ window: { from: "22:00", to: "04:00", days: [Sundae] } }', 'window.days'],
  ['{ window: { from: "22:00", to: "04:00", timeZone: Europe/Berlim } }', 'window.timeZone'],
  ['{ window: { from: "22:00", to: "04:00", timeZone: "+02:00" } }', 'window.timeZone'],
])('the maintenance section %s is rejected with an error that mentions %s', (section, key) => {
  expect(problems(section)).toContain(key);
});

test.each([
  ['[]', 'remove the key'],
  ['[mon, mon, tue, wed, thu, fri, sat, sun]', 'at most once'],
])('the error for the maintenance window days %s says how to correct them', (days, advice) => {
  expect(problems(`{ window: { from: "22:00", to: "04:00", days: ${days} } }`)).toContain(advice);
});

test.each([
  ['1000', 1_000],
  ['"1000"', 1_000],
  ['auto', 'auto'],
  ['Auto', 'auto'],
])('emergencyRetention: %s is accepted', (text, value) => {
  expect(withSection(`{ emergencyRetention: ${text} }`).maintenance?.emergencyRetention).toBe(value);
});
