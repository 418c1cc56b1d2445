/** Subscribes to the server's documents, and renders again every second so that the data ages without them. */
import type { LiveStatusDocument } from '@etcd-agent/coordinator';
import { useEffect, useState } from 'preact/hooks';
import { type ConnectionState, type Freshness, freshnessOf } from '../model/freshness.js';

const retryMs = 3_000;

interface Received {
  readonly live: LiveStatusDocument;
  readonly wallMs: number;
  readonly monotonicMs: number;
}

export function useLiveStatus(): {
  readonly live: LiveStatusDocument | undefined;
  readonly freshness: Freshness;
} {
  const [received, setReceived] = useState<Received>();
  const [connection, setConnection] = useState<ConnectionState>('connecting');
  const [, setTicks] = useState(0);

  useEffect(() => {
    let source: EventSource;
    let retry: number | undefined;
    const connect = () => {
      source = new EventSource('events');
      source.onmessage = ({ data }: MessageEvent<string>) => {
        setReceived({ live: JSON.parse(data), wallMs: Date.now(), monotonicMs: performance.now() });
        setConnection('open');
      };
      source.onerror = () => {
        // The browser reconnects after a network error, but not after an HTTP error.
        const isRefused = source.readyState === EventSource.CLOSED;
        setConnection(isRefused ? 'refused' : 'lost');
        if (isRefused) retry = window.setTimeout(connect, retryMs);
      };
    };
    connect();
    const ticker = setInterval(() => setTicks((ticks) => ticks + 1), 1_000);
    return () => {
      source.close();
      clearTimeout(retry);
      clearInterval(ticker);
    };
  }, []);

  // The monotonic clock stops while a laptop sleeps, and the wall clock can be set back.
  const sinceMs = received
    ? Math.max(Date.now() - received.wallMs, performance.now() - received.monotonicMs)
    : 0;
  return { live: received?.live, freshness: freshnessOf(received?.live, connection, sinceMs) };
}
