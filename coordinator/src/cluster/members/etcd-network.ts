/** Connections to the etcd members. The simulator replaces these properties. */
import {
  connectAuthClient,
  connectDowngrade,
  connectEtcd,
  connectKeys,
  connectReader,
  connectSnapshots,
} from '@etcd-agent/etcd';
import { acceptsConnections, handshakeError } from '@etcd-agent/platform';
import { getText } from './get-text.js';

export const etcdNetwork = {
  connectEtcd,
  connectReader,
  connectKeys,
  connectAuthClient,
  connectSnapshots,
  connectDowngrade,
  acceptsConnections,
  handshakeError,
  getText,
};
