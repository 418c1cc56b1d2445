// What nobody calls goes. With --production, what only tests call goes too; an export that its own file uses is one for a test to see.
const isProduction = process.argv.includes('--production');

/** @type {import('knip').KnipConfig} */
export default {
  workspaces: {
    '.': {
      entry: [
        'scripts/*.mjs',
        'bench/*.mjs',
        'packaging/{compile,start}.mjs',
        'scripts/**/*.test.mjs',
        'packaging/**/*.test.mjs',
      ],
      project: ['scripts/**/*.mjs', 'bench/**/*.mjs', 'packaging/**/*.mjs'],
      ignoreDependencies: ['@biomejs/biome'],
    },
    agent: {
      entry: ['src/main.ts!', 'src/database-worker.ts!'],
      project: ['src/**/*.ts!', '!src/**/{testing,testdata,real-etcd}/**!', '!src/**/*.test.ts!'],
    },
    coordinator: {
      entry: ['src/main.ts!', 'src/help.ts!'],
      // For 0.6.0: tests bundle that release with the installed dependencies. Remove the dependency with its support.
      ignoreDependencies: ['cli-table3'],
      project: ['src/**/*.ts!', '!src/**/{testing,testdata,real-etcd}/**!', '!src/**/*.test.ts!'],
    },
    'packages/page': {
      entry: ['src/main.tsx!'],
      project: ['src/**/*.{ts,tsx}!', '!src/**/*.test.ts!'],
    },
    'packages/*': {
      project: ['src/**/*.ts!', '!src/**/{testing,testdata,real-etcd}/**!', '!src/**/*.test.ts!'],
    },
    test: {
      // None of it is shipped.
      ignoreDependencies: isProduction ? ['.*'] : [],
      entry: [
        'integration/**/*.ts',
        'bench/*.ts',
        'bench/support/checkouts.ts',
        'download/main.ts',
        'hosts/bench/*.ts',
        'mutation/{main,vitest.config}.ts',
        'schedule/index.ts',
        'selinux/main.ts',
        'worlds/browser/screenshot.ts',
        'worlds/careless/main.ts',
        'worlds/simulated/run-pair.ts',
        'worlds/incidents/probe.ts',
        'worlds/pairs/main.ts',
        'tools/install.ts',
      ],
      project: ['**/*.ts'],
    },
  },
  exclude: ['nsTypes', 'binaries'],
  ignoreExportsUsedInFile: isProduction,
};
