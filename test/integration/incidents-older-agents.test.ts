/** The diagnosis of a cluster whose agents run the previous release. */
import { previousRelease } from '../support/releases.js';
import { needs } from '../tools/needs.js';
import { testIncidents } from '../worlds/incidents/run-incident.js';
import { olderAgentIncidents } from '../worlds/incidents/table/older-agents.js';

if (needs(`release ${previousRelease}`)) testIncidents(olderAgentIncidents);
