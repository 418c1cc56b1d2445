import { expect, it, vi } from 'vitest';

function load() {
  vi.resetModules();
  return import('./command-end.js');
}

it('a closed pipe stops a streaming command at once, or after its cleanups', async () => {
  const { onCommandEnd, onOutputClosed } = await load();
  const order: string[] = [];
  onOutputClosed(() => order.push('exit'));
  expect(order.splice(0)).toEqual(['exit']);
  onCommandEnd('copy', async () => void order.push('cleanup'));
  await new Promise<void>((resolve) => onOutputClosed(resolve));
  expect(order).toEqual(['cleanup']);
});

it('a closed pipe lets a command finish once it has printed its result', async () => {
  const { endCommand, onCommandEnd, onOutputClosed } = await load();
  const exit = vi.fn();
  onCommandEnd('copy', async () => onOutputClosed(exit));
  await endCommand(1_000);
  expect(exit).not.toHaveBeenCalled();
});
