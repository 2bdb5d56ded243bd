//! Reads the buckets of a bbolt database, which is the format of etcd's files.
//!
//! The file is a row of pages, and its numbers are little-endian. Pages 0 and 1 are meta pages, of which the younger
//! one names the root of a B+ tree. The entries of that tree are buckets: each names the root of a tree of its own, or
//! holds its only leaf inline. The layouts are those of `internal/common` in bbolt 1.4.
//!
//! Nothing in the file is believed. A walk reads no more pages than the file has, holds one node at a time, and uses
//! each byte of a node for one entry at most.

use crate::file::FileError;
use std::hash::Hasher;
use std::io::{Read, Seek, SeekFrom};

const MAGIC: u64 = 0xED0C_DAED;
const VERSION: u64 = 2;
/// Bytes of the header of a page, of an element of a node, and of the header of a bucket.
const HEADER_BYTES: usize = 16;
/// Bytes of the used part of a meta page. The last eight are a checksum.
const META_BYTES: usize = HEADER_BYTES + 64;
/// Bytes of a node with its overflow pages, at most. bbolt splits a node with more than four large values.
const NODE_BYTES_MAX: u64 = 256 << 20;
/// Levels of a tree, at most. Every branch has two children or more.
const DEPTH_MAX: usize = 64;
/// The flags of a page.
const BRANCH: u64 = 1;
const LEAF: u64 = 2;
/// The flag of an element of a leaf that holds a bucket.
const BUCKET: u64 = 1;

pub(crate) struct Database<R> {
    file: R,
    meta: Meta,
}

/// Where the entries of a bucket are.
pub(crate) enum Bucket {
    Root(u64),
    Inline(Vec<u8>),
}

struct Entry<'a> {
    key: &'a [u8],
    value: &'a [u8],
    is_bucket: bool,
}

struct Meta {
    page_bytes: u64,
    root: u64,
    pages: u64,
    transaction: u64,
}

impl<R: Read + Seek> Database<R> {
    /// Opens the database in the first `length` bytes of a file.
    pub(crate) fn open(mut file: R, length: u64) -> Result<Self, FileError> {
        let first = Meta::parse(&read(&mut file, 0..META_BYTES as u64)?)?;
        // bbolt would fall back on the other meta page, which may lack the latest writes.
        let second = Meta::parse(&read(&mut file, first.page_bytes..first.page_bytes + META_BYTES as u64)?);
        let second = second.map_err(|_| FileError::Damaged("the second meta page is not valid"))?;
        let meta = if second.transaction > first.transaction { second } else { first };
        if meta.pages > length / meta.page_bytes {
            return Err(FileError::CutOff);
        }
        Ok(Self { file, meta })
    }

    /// The bucket with this name, if there is one.
    pub(crate) fn bucket(&mut self, name: &str) -> Result<Option<Bucket>, FileError> {
        let mut found = None;
        self.walk(&Bucket::Root(self.meta.root), |Entry { key, value, is_bucket }| {
            if key == name.as_bytes() {
                let inline = match value.get(HEADER_BYTES..) {
                    Some(inline) if is_bucket => inline,
                    _ => return Err(FileError::Damaged("a bucket has no header")),
                };
                found = Some(match number::<8>(value, 0)? {
                    0 => Bucket::Inline(inline.to_vec()),
                    root => Bucket::Root(root),
                });
            }
            Ok(())
        })?;
        Ok(found)
    }

    /// Visits each key of a bucket with its value, in the order of the keys.
    pub(crate) fn scan(
        &mut self,
        bucket: &Bucket,
        mut visit: impl FnMut((&[u8], &[u8])) -> Result<(), FileError>,
    ) -> Result<(), FileError> {
        self.walk(bucket, |Entry { key, value, is_bucket }| {
            if is_bucket { Err(FileError::Damaged("a bucket is inside another")) } else { visit((key, value)) }
        })
    }

    fn walk(
        &mut self,
        bucket: &Bucket,
        mut visit: impl FnMut(Entry<'_>) -> Result<(), FileError>,
    ) -> Result<(), FileError> {
        // No key is empty, so the first one is in order too.
        let mut last = Vec::new();
        let mut visit_leaf = |node: &[u8]| {
            for entry in entries(node)? {
                if entry.key <= &last[..] {
                    return Err(FileError::Damaged("the keys of a bucket are out of order"));
                }
                entry.key.clone_into(&mut last);
                visit(entry)?;
            }
            Ok(())
        };
        let mut waiting = match bucket {
            Bucket::Inline(node) => return visit_leaf(node),
            Bucket::Root(root) => vec![(*root, 1)],
        };
        let mut pages_left = self.meta.pages;
        while let Some((page, depth)) = waiting.pop() {
            let node = self.node(page)?;
            // A tree has each page once, so this bounds the walk even if damaged pages refer to each other.
            pages_left = match pages_left.checked_sub(node.len() as u64 / self.meta.page_bytes) {
                Some(left) if depth <= DEPTH_MAX => left,
                _ => return Err(FileError::Damaged("the pages of a bucket do not form a tree")),
            };
            if number::<2>(&node, 8)? == BRANCH {
                // The child with the lowest keys goes on top of the stack, so that the keys come in order.
                for at in elements(&node)?.rev() {
                    waiting.push((number::<8>(&node, at + 8)?, depth + 1));
                }
            } else {
                visit_leaf(&node)?;
            }
        }
        Ok(())
    }

    /// A page with its overflow pages.
    fn node(&mut self, page: u64) -> Result<Vec<u8>, FileError> {
        let Meta { page_bytes, pages, .. } = self.meta;
        if !(2..pages).contains(&page) {
            return Err(FileError::Damaged("a page is outside the database"));
        }
        let start = page * page_bytes;
        let header = read(&mut self.file, start..start + HEADER_BYTES as u64)?;
        if number::<8>(&header, 0)? != page {
            return Err(FileError::Damaged("a page has the number of another"));
        }
        let count = 1 + number::<4>(&header, 12)?;
        if count > pages - page || count * page_bytes > NODE_BYTES_MAX {
            return Err(FileError::Damaged("a page claims too many overflow pages"));
        }
        read(&mut self.file, start..start + count * page_bytes)
    }
}

impl Meta {
    fn parse(page: &[u8]) -> Result<Self, FileError> {
        let meta = &page[HEADER_BYTES..];
        if number::<4>(meta, 0)? != MAGIC {
            return Err(FileError::Foreign);
        }
        let mut checksum = fnv::FnvHasher::default();
        checksum.write(&meta[..56]);
        if checksum.finish() != number::<8>(meta, 56)? {
            return Err(FileError::Damaged("a meta page has a wrong checksum"));
        }
        if number::<4>(meta, 4)? != VERSION {
            return Err(FileError::Newer);
        }
        let page_bytes = number::<4>(meta, 8)?;
        if !page_bytes.is_power_of_two() || !(1 << 10..=16 << 20).contains(&page_bytes) {
            return Err(FileError::Damaged("the size of its pages is not possible"));
        }
        let root = number::<8>(meta, 16)?;
        let pages = number::<8>(meta, 40)?;
        let transaction = number::<8>(meta, 48)?;
        Ok(Self { page_bytes, root, pages, transaction })
    }
}

/// Where the elements of a node begin.
fn elements(node: &[u8]) -> Result<impl DoubleEndedIterator<Item = usize> + ExactSizeIterator + use<>, FileError> {
    Ok((1..size::<2>(node, 10)? + 1).map(|index| index * HEADER_BYTES))
}

/// The entries of a leaf. Their keys and values follow the elements, without gaps.
fn entries(node: &[u8]) -> Result<Vec<Entry<'_>>, FileError> {
    if number::<2>(node, 8)? != LEAF {
        return Err(FileError::Damaged("a page is neither a branch nor a leaf"));
    }
    let misplaced = || FileError::Damaged("an entry is not in its place in the page");
    let elements = elements(node)?;
    let mut rest = node.get((1 + elements.len()) * HEADER_BYTES..).ok_or_else(misplaced)?;
    let entry = |at: usize| {
        if size::<4>(node, at + 4)? != node.len() - rest.len() - at {
            return Err(misplaced());
        }
        let key = rest.split_off(..size::<4>(node, at + 8)?).ok_or_else(misplaced)?;
        let value = rest.split_off(..size::<4>(node, at + 12)?).ok_or_else(misplaced)?;
        Ok(Entry { key, value, is_bucket: number::<4>(node, at)? == BUCKET })
    };
    elements.map(entry).collect()
}

/// Memory is taken as the bytes arrive, so a size that the file only claims costs none.
fn read(file: &mut (impl Read + Seek), range: std::ops::Range<u64>) -> Result<Vec<u8>, FileError> {
    let mut bytes = Vec::with_capacity(4096);
    let length = range.end - range.start;
    file.seek(SeekFrom::Start(range.start))?;
    file.take(length).read_to_end(&mut bytes)?;
    if bytes.len() as u64 == length { Ok(bytes) } else { Err(FileError::CutOff) }
}

/// The number of `N` bytes at an offset.
fn number<const N: usize>(bytes: &[u8], at: usize) -> Result<u64, FileError> {
    let mut wide = [0; 8];
    wide[..N].copy_from_slice(bytes.get(at..at + N).ok_or(FileError::Damaged("a page ends too early"))?);
    Ok(u64::from_le_bytes(wide))
}

fn size<const N: usize>(bytes: &[u8], at: usize) -> Result<usize, FileError> {
    number::<N>(bytes, at).map(|size| usize::try_from(size).unwrap_or(usize::MAX))
}
