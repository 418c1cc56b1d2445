import { expect, test } from 'vitest';
import { parseRefusedRequests } from './refused-requests.js';

const series = (code: string, service: string, method: string, count: string) =>
  `grpc_server_handled_total{grpc_code="${code}",grpc_method="${method}",grpc_service="etcdserverpb.${service}",grpc_type="unary"} ${count}`;

test("only the failures that a client's request caused are counted", () => {
  const metrics = [
    series('PermissionDenied', 'KV', 'Put', '1.2e+06'),
    series('InvalidArgument', 'Auth', 'Authenticate', '3'),
    series('PermissionDenied', 'KV', 'Range', '0'),
    series('OK', 'KV', 'Range', '900'),
    series('Unavailable', 'Watch', 'Watch', '7'),
    series('OutOfRange', 'Maintenance', 'HashKV', '2'),
  ];
  expect(parseRefusedRequests(metrics.join('\n'))).toMatchObject([
    { method: 'Put', code: 'PermissionDenied', count: 1_200_000 },
    { method: 'Authenticate', code: 'InvalidArgument', count: 3 },
  ]);
});
