/**
 * Strips goroutine stack traces from logs. A Go runtime fault dumps every goroutine: about 200 lines at startup, and
 * tens of thousands if etcd is serving clients. The cause of the crash is printed before the traces.
 */

/** Removes stack trace lines, preserving order. Cannot rely on indentation, because journald strips leading whitespace. */
export function withoutGoStacks<T>(lines: Iterable<T>, textOf: (line: T) => string): T[] {
  const kept: T[] = [];
  let inStack = false;
  for (const line of lines) {
    const text = textOf(line);
    if (stackHead.test(text)) inStack = true;
    const isPart: boolean = inStack && !otherLine.test(text);
    if (!isPart) kept.push(line);
    // The blank line after a stack trace is part of the trace.
    inStack = isPart && text.trim() !== '';
  }
  return kept;
}

const stackHead = /^goroutine \d+ .*\[.*\]:$/;
/** Lines that can directly follow a stack trace: normal log lines and further runtime errors. */
const otherLine = /^(\{"|\d{4}-\d\d-\d\d |panic: |fatal error: |unexpected fault address )/;
