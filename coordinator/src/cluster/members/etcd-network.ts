/** Connections to the etcd members. The simulator replaces these properties. */
import {
  connectAuthClient,
  connectDowngradeClient,
  connectEtcd,
  connectKeyClient,
  connectMemberClient,
  connectSnapshotClient,
  readApplications,
} from '@etcd-agent/etcd';
import { acceptsConnections, handshakeError } from '@etcd-agent/platform';
import { httpGetText } from './http-get-text.js';

export const etcdNetwork = {
  connectEtcd,
  connectReader: connectMemberClient,
  connectKeys: connectKeyClient,
  connectAuthClient,
  connectSnapshots: connectSnapshotClient,
  connectDowngrade: connectDowngradeClient,
  readApplications,
  acceptsConnections,
  handshakeError,
  getText: httpGetText,
};
