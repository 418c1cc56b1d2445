/**
 * Strips goroutine stack traces from logs so that the cause of a crash is easy to find. On a fatal error, Go prints the
 * cause and then every goroutine's stack. The stacks run to about 200 lines if etcd has just started, and tens of
 * thousands if it is serving clients.
 */

/**
 * Filters out Go stack trace lines. They cannot be recognized by their indentation, because journald strips leading
 * whitespace.
 */
export function withoutGoStacks<T>(lines: Iterable<T>, textOf: (line: T) => string): T[] {
  const kept: T[] = [];
  let inStack = false;
  for (const line of lines) {
    const text = textOf(line);
    if (stackHead.test(text)) inStack = true;
    const isPart: boolean = inStack && !otherLine.test(text);
    if (!isPart) kept.push(line);
    // A blank line ends the stack trace and is removed with it.
    inStack = isPart && text.trim() !== '';
  }
  return kept;
}

const stackHead = /^goroutine \d+ .*\[.*\]:$/;
/** Matches the first line after a stack trace: either a normal log line or another runtime error. */
const otherLine = /^(\{"|\d{4}-\d\d-\d\d |panic: |fatal error: |unexpected fault address )/;
