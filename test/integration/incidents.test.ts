import { testIncidents } from '../worlds/incidents/run-incident.js';
import { resourceIncidents } from '../worlds/incidents/table/resources.js';

testIncidents(resourceIncidents.filter(({ name }) => name === 'quota-full'));
