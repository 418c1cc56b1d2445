/**
 * Reads a page of the manual for the test that replays it. A step is a block of commands, with the `text` block that
 * follows it as its output. Tests find a step by one of its commands, so the page can be rearranged freely.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { repoRoot } from '../programs.js';
import { type CodeBlock, findCodeBlocks } from './code-blocks.js';
import { SampleComparison } from './samples.js';

export interface PageOptions {
  /** The values of placeholders in the commands. The page must contain each of them. */
  readonly values?: Readonly<Record<string, string>>;
  /** Translates a test's paths and addresses into those that a reader would see. */
  readonly asShown?: (printed: string) => string;
}

export interface StepFilter {
  /** The anchor of a heading, if the command occurs under several. */
  readonly section?: string;
  /** Which of the remaining occurrences to use, from 0. Without it, a step that shows output is preferred. */
  readonly index?: number;
}

export interface Step {
  /** The block's text with the placeholders replaced. It can be run as a script. */
  readonly text: string;
  /** Its lines without comments. A line that ends in a backslash is joined with the next. */
  readonly commands: readonly string[];
  readonly language: string;
  readonly showsOutput: boolean;
  /** Throws unless the page shows `printed`. With ETCD_AGENT_TEST_RECORD=1, renews the page instead. */
  expectOutput(printed: string, varies?: readonly RegExp[]): void;
}

export class ManualPage {
  readonly #file: string;

  /** `path` is relative to the repository, such as `docs/guides/backup.md`, or absolute. */
  constructor(
    private readonly path: string,
    private readonly options: PageOptions = {},
  ) {
    this.#file = path.startsWith('/') ? path : join(repoRoot, path);
    const missing = Object.keys(options.values ?? {}).find((name) => !this.text.includes(name));
    if (missing !== undefined) throw new Error(`${path} does not contain ${missing}`);
  }

  get text(): string {
    return readFileSync(this.#file, 'utf8');
  }

  /** Returns the blocks of commands and of configuration, optionally only those under a heading. */
  steps(section?: string): Step[] {
    const blocks = findCodeBlocks(this.text);
    const found = blocks.flatMap((block, at) =>
      block.language === 'text' || (section !== undefined && !block.sections.includes(section))
        ? []
        : [this.#stepOf(block, at, outputOf(blocks, at) !== undefined)],
    );
    if (found.length === 0 && section !== undefined) throw new Error(`${this.path}#${section} has no steps`);
    return found;
  }

  /** Returns the step that has exactly this command, or else one that contains the text. */
  step(command: string, { section, index }: StepFilter = {}): Step {
    const steps = this.steps(section);
    const exact = steps.filter(({ commands }) => commands.includes(command));
    const found = exact.length > 0 ? exact : steps.filter(({ text }) => text.includes(command));
    const step =
      index === undefined ? (found.find(({ showsOutput }) => showsOutput) ?? found[0]) : found[index];
    if (step === undefined) throw new Error(`${this.path} has no step with: ${command}`);
    return step;
  }

  #stepOf({ language, lines }: CodeBlock, at: number, showsOutput: boolean): Step {
    const text = Object.entries(this.options.values ?? {}).reduce(
      (script, [name, value]) => script.replaceAll(name, () => value),
      `${lines.join('\n')}\n`,
    );
    const commands = text
      .replace(/ *\\\n */g, ' ')
      .split('\n')
      .map((line) => line.replace(/(^| +)#.*/, '').trim())
      .filter((line) => line !== '');
    const expectOutput: Step['expectOutput'] = (printed, varies) => this.#expectOutput(at, printed, varies);
    return { text, commands, language, showsOutput, expectOutput };
  }

  /** Reads the page again, because another job may have renewed it meanwhile. */
  #expectOutput(at: number, printed: string, varies?: readonly RegExp[]): void {
    const { text } = this;
    const blocks = findCodeBlocks(text);
    const sample = outputOf(blocks, at);
    if (sample === undefined) throw new Error(`${this.path} shows no output for: ${blocks[at]?.lines[0]}`);
    const comparison = new SampleComparison(this.options.asShown?.(printed) ?? printed, varies);
    if (comparison.matches(sample.lines)) return;
    const renewed = comparison.renew(sample.lines);
    if (process.env.ETCD_AGENT_TEST_RECORD !== '1')
      throw new Error(
        [
          `${this.path}:${sample.start + 1} shows:`,
          ...sample.lines,
          '--- but the program printed:',
          ...comparison.renew([]),
          '--- to renew the page: npm run docs:renew',
        ].join('\n'),
      );
    const lines = text.split('\n');
    const indented = renewed.map((line) => (line === '' ? '' : `${' '.repeat(sample.indent)}${line}`));
    lines.splice(sample.start, sample.lines.length, ...indented);
    writeFileSync(this.#file, lines.join('\n'));
  }
}

function outputOf(blocks: readonly CodeBlock[], at: number): CodeBlock | undefined {
  const next = blocks[at + 1];
  return next?.language === 'text' && next.sections === blocks[at]?.sections ? next : undefined;
}
