/** Replays the guides that need no booted hosts. Each group has its own cluster, so `-t GROUP` can run it alone. */

import { describe } from 'vitest';
import { defineBackupGuideTests } from '../worlds/manual/backup-guides.js';
import { defineChangeGuideTests } from '../worlds/manual/change-guides.js';
import { defineMonitoringGuideTests } from '../worlds/manual/monitoring-guides.js';
import { defineRecoveryGuideTests } from '../worlds/manual/recovery-guides.js';
import { defineRoutineGuideTests } from '../worlds/manual/routine-guides.js';

describe('backup guides', defineBackupGuideTests);
describe('change guides', defineChangeGuideTests);
describe('monitoring guides', defineMonitoringGuideTests);
describe('recovery guides', defineRecoveryGuideTests);
describe('routine guides', defineRoutineGuideTests);
