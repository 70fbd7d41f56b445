// SPDX-License-Identifier: Apache-2.0
// Commands that people paste into a shell.

const shellWord = word => (/^[\w@%=:./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

/** Leaves out words that are empty or false. */
export const shellLine = words => words.filter(Boolean).map(shellWord).join(" ");
