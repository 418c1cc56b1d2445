/** One shape for each tone, so that no state depends on color. A word always accompanies it. */
import type { DisplayState, StatusTone } from '../model/states.js';

const circle = 'M0-7.5a7.5 7.5 0 1 0 0 15a7.5 7.5 0 1 0 0-15';

const shapes: Readonly<Record<StatusTone, { readonly outline: string; readonly mark: string }>> = {
  good: { outline: circle, mark: 'M-3.3.2l2.3 2.4 4.3-5' },
  busy: { outline: circle, mark: 'M3.6 0A3.6 3.6 0 1 1 0-3.6' },
  warn: { outline: 'M0-7 7.5 6.5h-15z', mark: 'M0-2v3.2M0 4.2v.1' },
  bad: { outline: 'M-3-7.3h6L7.3-3v6L3 7.3h-6L-7.3 3v-6z', mark: 'M-2.7-2.7l5.4 5.4m0-5.4-5.4 5.4' },
  paused: { outline: 'M-6.5-6.5h13v13h-13z', mark: 'M-2-2.8v5.6m4-5.6v5.6' },
  unknown: { outline: 'M0-8 8 0 0 8-8 0z', mark: 'M-1.9-1.7a1.9 1.9 0 1 1 2.7 1.7q-.8.4-.8 1M0 3.6v.1' },
};

/** A shape 16 units wide around the origin, for use inside an SVG element. */
export function IconShape({ tone }: { tone: StatusTone }) {
  return (
    <g class={`shape ${tone}`}>
      <path class="outline" d={shapes[tone].outline} />
      <path class="mark" d={shapes[tone].mark} />
    </g>
  );
}

export function Icon({ tone }: { tone: StatusTone }) {
  return (
    <svg class="icon" viewBox="-9 -9 18 18" aria-hidden="true">
      <IconShape tone={tone} />
    </svg>
  );
}

export function Badge({ tone, word }: DisplayState) {
  return (
    <span class={`badge ${tone}`}>
      <Icon tone={tone} />
      <span>{word}</span>
    </span>
  );
}
