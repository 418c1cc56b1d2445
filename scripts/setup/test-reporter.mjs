// What a person sees of a run of vitest: plain lines, so that two runs can go on the same terminal. A failure is told at once, with the
// command that runs only it; so is what took long. Each file has a line at its end, and all of a failure stands at the end of the run.
import { relative } from 'node:path';
import { DefaultReporter } from 'vitest/node';
import { root } from './paths.mjs';
import { tellFailed } from './test-results.mjs';

/** Whoever waits longer wants to see that something happens. */
const longMs = 5_000;

export default class extends DefaultReporter {
  constructor() {
    super({ summary: false });
  }

  onTestCaseResult(test) {
    super.onTestCaseResult(test);
    const { state, errors = [], note } = test.result();
    // The JSON report includes a test's metadata, but not the argument of `context.skip`.
    if (note !== undefined) test.meta().skipReason = note;
    // Vitest reports a test that the tag filter excludes as skipped.
    if (test.tags.some((tag) => this.ctx.config.tagsFilter?.includes(`!${tag}`)))
      test.meta().isExcluded = true;
    const path = relative(root, test.module.moduleId);
    const name = test.fullName.replaceAll(' > ', ' ');
    const { duration = 0 } = test.diagnostic() ?? {};
    if (state === 'failed') this.log(tellFailed(path, name, errors[0]?.message));
    else if (duration > longMs) this.log(`   ${path}: ${name} (${Math.round(duration / 1000)} s)`);
  }
}
