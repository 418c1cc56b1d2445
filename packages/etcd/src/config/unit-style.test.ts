import { describe, expect, it } from 'vitest';
import { classifyUnit, parseUnit } from './unit-style.js';

const centos7 = `[Unit]
Description=Etcd Server
After=network.target

[Service]
Type=notify
WorkingDirectory=/var/lib/etcd/
EnvironmentFile=-/etc/etcd/etcd.conf
User=etcd
ExecStart=/bin/bash -c "GOMAXPROCS=$(nproc) /usr/bin/etcd --name=\\"\${ETCD_NAME}\\" --data-dir=\\"\${ETCD_DATA_DIR}\\" --listen-client-urls=\\"\${ETCD_LISTEN_CLIENT_URLS}\\""
Restart=on-failure
LimitNOFILE=65536

[Install]
WantedBy=multi-user.target
`;

const debian12 = `# /lib/systemd/system/etcd.service
[Unit]
Description=etcd - highly-available key value store

[Service]
Environment=DAEMON_ARGS=
Environment=ETCD_NAME=%H
Environment=ETCD_DATA_DIR=/var/lib/etcd/default
EnvironmentFile=-/etc/default/%p
Type=notify
User=etcd
ExecStart=/usr/bin/etcd $DAEMON_ARGS
Restart=on-abnormal
`;

const managedUnit = `
# /etc/systemd/system/etcd.service.d/10-etcd-agent.conf
[Service]
ExecStart=
ExecStart=/usr/bin/etcd
EnvironmentFile=
EnvironmentFile=/etc/etcd/etcd.conf
`;

const conf =
  'ETCD_NAME="etcd0"\nETCD_DATA_DIR="/var/lib/etcd/default.etcd"\nETCD_LISTEN_CLIENT_URLS="https://10.0.0.1:2379"\n';

describe("a distribution's etcd unit", () => {
  it('on CentOS 7 passes flags that conflict with its own environment file', () => {
    const unit = parseUnit(centos7);
    expect(unit.environmentFiles).toEqual([{ path: '/etc/etcd/etcd.conf', optional: true }]);
    expect(classifyUnit(unit, conf)).toEqual({
      style: 'flags',
      flags: ['name', 'data-dir', 'listen-client-urls'],
      conflicts: [
        { flag: 'name', variable: 'ETCD_NAME' },
        { flag: 'data-dir', variable: 'ETCD_DATA_DIR' },
        { flag: 'listen-client-urls', variable: 'ETCD_LISTEN_CLIENT_URLS' },
      ],
    });
  });

  it('on Debian 12 is configured only by environment variables', () => {
    const unit = parseUnit(debian12);
    expect(unit.environment).toEqual({
      DAEMON_ARGS: '',
      ETCD_NAME: '%H',
      ETCD_DATA_DIR: '/var/lib/etcd/default',
    });
    expect(classifyUnit(unit, '')).toEqual({ style: 'environment', flags: [], conflicts: [] });
  });

  it('on Debian 12 passes flags if its defaults file sets DAEMON_ARGS', () => {
    expect(classifyUnit(parseUnit(debian12), 'DAEMON_ARGS="--name etcd7 --pre-vote"\n')).toEqual({
      style: 'flags',
      flags: ['name', 'pre-vote'],
      conflicts: [{ flag: 'name', variable: 'ETCD_NAME' }],
    });
  });

  it('has no conflicts once a drop-in overrides ExecStart', () => {
    const unit = parseUnit(centos7 + managedUnit);
    expect(unit.execStart).toEqual(['/usr/bin/etcd']);
    expect(unit.environmentFiles).toEqual([{ path: '/etc/etcd/etcd.conf', optional: false }]);
    expect(classifyUnit(unit, conf)).toEqual({ style: 'environment', flags: [], conflicts: [] });
  });

  it.each([
    '/usr/bin/etcd --config-file /etc/etcd/etcd.yml',
    '/usr/bin/etcd --config-file=/etc/etcd/etcd.yml --name x',
    '/usr/bin/env A=b /opt/etcd/etcd -config-file=/x',
  ])(
    'the command line %j names a config file, so the unit counts as not configured by environment variables',
    (command) => {
      const unit = { execStart: [command], environment: {}, environmentFiles: [] };
      expect(classifyUnit(unit, conf).style).toBe('configFile');
    },
  );

  it('can set the YAML config file through ETCD_CONFIG_FILE', () => {
    const unit = {
      execStart: ['/usr/bin/etcd'],
      environment: { ETCD_CONFIG_FILE: '/x' },
      environmentFiles: [],
    };
    expect(classifyUnit(unit, '').style).toBe('configFile');
  });

  it('is classified by whether its ExecStart= passes etcd flags or relies on the environment', () => {
    const shown = (argv: string) =>
      `{ path=/usr/bin/etcd ; argv[]=${argv} ; ignore_errors=no ; start_time=[n/a] ; stop_time=[n/a] ; pid=0 }`;
    const unit = (argv: string) => ({ execStart: [shown(argv)], environment: {}, environmentFiles: [] });
    expect(classifyUnit(unit('/usr/bin/etcd $DAEMON_ARGS'), '').style).toBe('environment');
    expect(
      classifyUnit(
        unit(
          `/bin/bash -c GOMAXPROCS=$(nproc) /usr/bin/etcd --name="\${ETCD_NAME}" --data-dir="\${ETCD_DATA_DIR}"`,
        ),
        conf,
      ).conflicts,
    ).toEqual([
      { flag: 'name', variable: 'ETCD_NAME' },
      { flag: 'data-dir', variable: 'ETCD_DATA_DIR' },
    ]);
  });

  it('has no conflict between a flag and an empty variable, which etcd ignores', () => {
    const unit = {
      execStart: ['/usr/bin/etcd --name x'],
      environment: { ETCD_NAME: '' },
      environmentFiles: [],
    };
    expect(classifyUnit(unit, '').conflicts).toEqual([]);
  });
});
