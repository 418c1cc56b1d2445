import { expect, it } from 'vitest';
import { destroyedView } from './destroy-view.js';

function localDeletion(bucket: string | undefined): string | undefined {
  const destruction = {
    cluster: 'prod',
    mark: 'destroyed-1',
    nodes: [],
    recoveryFile: '/recovery.old',
    bucket,
  };
  return destroyedView(destruction, '/state')
    .notes?.map(String)
    .find((line) => line.includes('rm -r'));
}

it('the printed deletion spares the recovery file if the bucket has backups that need it', () => {
  expect(localDeletion('s3://backups/prod')).toBe('  here: rm -r /state/destroyed-1');
  expect(localDeletion(undefined)).toBe('  here: rm -r /state/destroyed-1 /recovery.old');
});
