/** Converts between an outage report and the evidence of its event, in which every release requires flat, short values. */
import { type DecisionEvidence, type OutageReport, outageReportSchema } from '@etcd-agent/protocol';

const delayKey = /^delay\d+$/;

/** Each delay becomes a field such as `delay0: "peers FROM UNTIL etcd1, etcd2"`. */
export function evidenceOfReport({ delays = [], ...report }: OutageReport): DecisionEvidence {
  const fields = delays.map(({ kind, fromMs, untilMs, detail }, at) => [
    `delay${at}`,
    `${kind} ${fromMs} ${untilMs} ${detail}`.trim(),
  ]);
  return { ...report, ...Object.fromEntries(fields) };
}

/** Returns undefined if the evidence is not a report. */
export function reportOfEvidence(evidence: DecisionEvidence = {}): OutageReport | undefined {
  const delays = Object.entries(evidence)
    .filter(([key]) => delayKey.test(key))
    .map(([, value]) => {
      const [kind, from, until, ...detail] = String(value).split(' ');
      return { kind, fromMs: Number(from), untilMs: Number(until), detail: detail.join(' ') };
    });
  return outageReportSchema.safeParse({ ...evidence, ...(delays.length > 0 && { delays }) }).data;
}
