/*
 * The file format of LMDB, as far as check.ts and lmdb-writer.ts need it. Numbers are little-endian.
 *
 *     page      number u64 · transaction u64 · unused u16 · flags u16 · lower u16 · upper u16, then the offsets of its
 *               entries (u16 each) up to `lower`, and the entries from `upper` on. Offsets count from the end of the header.
 *     overflow  a page header with the number of pages (u32) in place of the bounds, then one value
 *     entry     size of the value u32 · flags u16 · size of the key u16 · key · value. In a branch page, size and flags
 *               together are the number of the child.
 *     tree      unused u32 · flags u16 · depth u16 · branch, leaf and overflow pages, entries, root (u64 each)
 *     meta      a page header · magic u32 · version u32 · unused u64 · size of the map u64 · tree of free pages (its first
 *               field is the page size) · main tree, which has a tree for each name · last page u64 · transaction u64
 *
 * Source: LMDB's data format 2, of the library in npm's lmdb (mdb.c: MDB_page_header, MDB_meta, MDB_db, MDB_node).
 */

export const headerBytes = 24;
export const metaMagic = 0xbeefc0de;
export const formatVersion = 2;
/** Page flags. */
export const flags = { branch: 0x01, leaf: 0x02, overflow: 0x04, meta: 0x08 } as const;
/** Entry flags: the value is on overflow pages, or is a tree. */
export const entryFlags = { large: 0x01, tree: 0x02 } as const;
/** Tree flag: keys are numbers, as in the tree of free pages. */
export const numberKeys = 0x08;
/** The only entry of the main tree that is no tree; see records.ts. */
export const formatKey = Buffer.from("format");
export const entryHeaderBytes = 8;
export const treeBytes = 48;
export const noRoot = 0xffff_ffff_ffff_ffffn;
