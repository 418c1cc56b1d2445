/** Keeps the buffers of a large transfer or scan from costing memory, or a full garbage collection every few megabytes. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** A shorter interval would promote the buffers that are still in use. */
const collectEveryBytes = 4 * 1024 ** 2;
const slabBytes = 128 * 1024;

let gc: ((...options: { type: 'minor' }[]) => void) | undefined;
let uncollectedBytes = 0;
let slab = Buffer.alloc(0);
let slabOffset = 0;

/** Frees all unused buffers, which takes a few tens of milliseconds. An idle process would keep them for minutes. */
export function collectGarbage(): void {
  collector()();
}

/** Counts short-lived buffers, and frees them while they are still young, which takes less than a millisecond. */
export function trackGarbageBytes(bytes: number): void {
  uncollectedBytes += bytes;
  if (uncollectedBytes < collectEveryBytes) return;
  uncollectedBytes = 0;
  collector()({ type: 'minor' });
}

/** Returns uninitialized memory. A database page is too large for Node's own pool. */
export function allocatePage(bytes: number): Buffer {
  trackGarbageBytes(bytes);
  if (bytes > slabBytes / 4) return Buffer.allocUnsafe(bytes);
  if (slabOffset + bytes > slab.length) {
    slab = Buffer.allocUnsafe(slabBytes);
    slabOffset = 0;
  }
  slabOffset += bytes;
  return slab.subarray(slabOffset - bytes, slabOffset);
}

function collector(): NonNullable<typeof gc> {
  if (gc === undefined) setFlagsFromString('--expose-gc');
  gc ??= runInNewContext('gc');
  return gc!;
}
