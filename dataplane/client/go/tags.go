// SPDX-License-Identifier: BSD-3-Clause

//go:build cgo

// This file gives each operation in the library a tag, by which its result finds its call.

package godwit

// Tags are issued in runs of this length, because godwit_enqueue() takes only consecutive ones.
const tagsPerBlock = 64

// An owner is the operation that has a tag. Its call is nil while the tag is unused.
type owner struct {
	call  *call
	index int
}

type tagBlock struct {
	owners [tagsPerBlock]owner
	left   int // The block is used again when this many more of its tags have come back.
}

// A tagTable grows to at most one block for each pending operation. Its zero value is empty.
type tagTable struct {
	blocks []*tagBlock
	vacant []uint64 // These are the first tags of the blocks that are unused.
	next   uint64
}

func (t *tagTable) issue(to owner) (tag uint64) {
	if t.next%tagsPerBlock == 0 {
		t.beginBlock()
	}
	tag = t.next
	t.next++
	t.blocks[tag/tagsPerBlock].owners[tag%tagsPerBlock] = to
	return tag
}

func (t *tagTable) beginBlock() {
	if last := len(t.vacant) - 1; last >= 0 {
		t.next, t.vacant = t.vacant[last], t.vacant[:last]
	} else {
		t.next, t.blocks = uint64(len(t.blocks))*tagsPerBlock, append(t.blocks, new(tagBlock))
	}
	t.blocks[t.next/tagsPerBlock].left = tagsPerBlock
}

func (t *tagTable) ownerOf(tag uint64) owner {
	return t.blocks[tag/tagsPerBlock].owners[tag%tagsPerBlock]
}

// takeBack frees a tag, and returns the operation that has had it.
func (t *tagTable) takeBack(tag uint64) (from owner) {
	block, place := t.blocks[tag/tagsPerBlock], tag%tagsPerBlock
	from, block.owners[place].call = block.owners[place], nil
	if block.left--; block.left == 0 {
		t.vacant = append(t.vacant, tag-place)
	}
	return from
}
