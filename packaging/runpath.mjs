// Makes an ELF program load libraries from ../lib, like `patchelf --set-rpath`. Enterprise Linux has no patchelf, and its
// releases rearrange the file in different ways. This edit moves nothing, so every machine produces the same bytes.
import assert from 'node:assert/strict';

const runpath = '$ORIGIN/../lib';
/** The name of gprof's weak hook, which stays undefined under any name. It is as long as the runpath. */
const unusedString = '__gmon_start__';

const SHT_DYNAMIC = 6;
const DT_NULL = 0n;
const DT_RUNPATH = 29n;
const sectionHeaderBytes = 64;
const dynamicEntryBytes = 16;

/**
 * Overwrites an unused string, and refers to it from one of the spare dynamic entries that GNU ld leaves for such edits.
 * @param {Buffer} program 64-bit and little-endian; modified in place
 * @returns {Buffer} the same buffer
 */
export function addRunpath(program) {
  const sections = sectionsOf(program);
  const dynamic = sections.find(({ type }) => type === SHT_DYNAMIC);
  assert(dynamic, 'the program is not dynamically linked');
  const strings = sections[dynamic.link].bytes;
  const stringAt = strings.indexOf(`\0${unusedString}\0`) + 1;
  assert(stringAt > 0, `the program has no symbol ${unusedString}`);

  let entryAt = 0;
  while (dynamic.bytes.readBigUInt64LE(entryAt) !== DT_NULL) entryAt += dynamicEntryBytes;
  // Another DT_NULL must remain to terminate the list.
  assert(entryAt + dynamicEntryBytes < dynamic.bytes.length, 'the program has no spare dynamic entry');

  strings.write(runpath, stringAt);
  dynamic.bytes.writeBigUInt64LE(DT_RUNPATH, entryAt);
  dynamic.bytes.writeBigUInt64LE(BigInt(stringAt), entryAt + 8);
  return program;
}

/**
 * The offsets are those of Elf64_Ehdr and Elf64_Shdr in elf(5).
 * @param {Buffer} program
 * @returns {{ type: number, link: number, bytes: Buffer }[]} `bytes` shares its memory with the program
 */
function sectionsOf(program) {
  const tableAt = Number(program.readBigUInt64LE(40));
  return Array.from({ length: program.readUInt16LE(60) }, (_, index) => {
    const header = program.subarray(tableAt + index * sectionHeaderBytes);
    const offset = Number(header.readBigUInt64LE(24));
    const size = Number(header.readBigUInt64LE(32));
    return {
      type: header.readUInt32LE(4),
      link: header.readUInt32LE(40),
      bytes: program.subarray(offset, offset + size),
    };
  });
}
