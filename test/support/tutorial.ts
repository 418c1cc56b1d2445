/** Reads a tutorial for the test that replays it. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { repoRoot } from './programs.js';

export interface TutorialBlock {
  /** `sh` for commands, or `yaml` for the topology file. */
  readonly language: string;
  readonly text: string;
  /** The indented lines between this block and the next one, which the commands must print. */
  readonly prints: readonly string[];
}

/** Returns the fenced blocks, with each key of `values` replaced. Throws if the page lacks one of the keys. */
export function readTutorial(name: string, values: Readonly<Record<string, string>>): TutorialBlock[] {
  let page = readFileSync(join(repoRoot, 'docs', 'tutorials', name), 'utf8');
  for (const [placeholder, value] of Object.entries(values)) {
    if (!page.includes(placeholder)) throw new Error(`${name} does not contain ${placeholder}`);
    page = page.replaceAll(placeholder, () => value);
  }
  return page
    .split(/^```(?=\w)/m)
    .slice(1)
    .map((part) => {
      const [, language = '', text = '', prose = ''] = /^(\w+)\n(.*?)^```$(.*)/ms.exec(part) ?? [];
      return { language, text, prints: prose.match(/(?<=^ {4})\S.*/gm) ?? [] };
    });
}
