/** Three of five wiped. */
import { describe } from 'vitest';
import { askedOr } from '../support/index.js';
import { thorough } from '../support/thorough.js';
import { tellRecoverRows } from '../worlds/loopback/recover-rows.js';

describe.runIf(thorough)('five members', () => tellRecoverRows(askedOr('3.5.30'), 5, 'wiped'));
