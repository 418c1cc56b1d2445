/** Installs SeaweedFS, age and rclone for `npm run test:all` and the backup benchmark. */
import { installCondaProgram } from '../../support/conda-program.js';
import { s3Packages, s3ToolBinary } from './binaries.js';

installCondaProgram(s3Packages.weed, 'weed', s3ToolBinary('weed'), 'version');
installCondaProgram(s3Packages.age, 'age', s3ToolBinary('age'));
installCondaProgram(s3Packages.rclone, 'rclone', s3ToolBinary('rclone'));
