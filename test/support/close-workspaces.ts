/**
 * Runs for every test file, including files that share a process, and closes the workspaces that the file left open.
 */
import { afterAll } from 'vitest';
import { closeWorkspaces } from './workspace.js';

afterAll(closeWorkspaces, 60_000);
