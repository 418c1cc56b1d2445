/** Converts the etcd service state to its wire and display format. */
import type { ServiceState } from '@etcd-agent/platform';
import type { ServiceStateView } from '@etcd-agent/protocol';

export function summarizeService(state: ServiceState): ServiceStateView {
  const pid = 'pid' in state && state.pid !== undefined ? { pid: state.pid } : {};
  const detail = detailOf(state);
  return { kind: state.kind, ...pid, ...(detail === '' ? {} : { detail: detail.slice(0, 500) }) };
}

function detailOf(state: ServiceState): string {
  switch (state.kind) {
    case 'conditionFailed':
    case 'unknown':
      return state.why;
    case 'activating':
      return state.pid === undefined ? 'running its start checks' : '';
    case 'inactive':
      return state.result;
    case 'failed':
      return `${state.result} (${describeExit(state.lastExit)})`;
    case 'restarting':
      return describeExit(state.lastExit);
    default:
      return '';
  }
}

function describeExit(exit: Extract<ServiceState, { kind: 'failed' }>['lastExit']): string {
  switch (exit.kind) {
    case 'exited':
      return `exit status ${exit.code}`;
    case 'signalled':
      return `killed by ${exit.signal}`;
    case 'notStarted':
      return exit.message;
    case 'unknown':
      return 'exit status unknown';
  }
}
