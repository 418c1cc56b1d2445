/** Describes the copies that have changes that a state directory lacks. */
import { coordinator } from './suggested-commands.js';

interface NewerCopy {
  readonly holder: string;
  readonly relation: string;
}

/** `state refresh` is the next step in every case, because it also shows a conflict and downloads an unreadable copy. */
export function newerCopyAdvice(newer: readonly NewerCopy[]): { what: string; cause: string; next: string } {
  const next = `${coordinator()} state refresh`;
  const holders = (relation: string) =>
    newer
      .filter((each) => each.relation === relation)
      .map(({ holder }) => holder)
      .join(', ');
  if (holders('unknown') !== '')
    return {
      what: `this state directory may be behind: it cannot decrypt the copy on ${holders('unknown')}`,
      cause: 'another directory has probably rotated the backup key',
      next: `${next}   # downloads that copy, for an import with the newer recovery file`,
    };
  if (holders('diverged') !== '')
    return {
      what: `this state directory has diverged: a newer copy of the state is on ${holders('diverged')}`,
      cause: 'this directory and another one each have changes that the other lacks',
      next,
    };
  return {
    what: `this state directory is behind: a newer copy of the state is on ${holders('behind')}`,
    cause: 'the state was changed from another directory',
    next,
  };
}
