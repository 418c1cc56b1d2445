#!/usr/bin/env node
import { runProgram } from '../../scripts/setup/run-program.mjs';

// An agent is mostly idle, so the optimizing compiler and a growing young generation cost more memory and CPU time than
// they save. Cryptography is native either way.
await runProgram('agent', '--no-opt --semi-space-growth-factor=1');
