// SPDX-License-Identifier: MPL-2.0
// Lays the pages of V8's heap side by side, in blocks for which the kernel may use huge pages. By itself V8 puts each at a
// random address, where it needs page tables of its own. Why, and why in this way: docs/adr/0012-heap-in-blocks.md.

#define PAGE_BYTES (256UL << 10)
// Each at a random address, and aligned to its size. What is not yet handed out of it takes no memory.
#define BLOCK_BYTES (64UL << 20)
#define KERNEL_PAGE_BYTES 4096UL
// v8::PageAllocator::kReadWrite: pages for code are left alone.
#define READ_WRITE 2
// Words of a table of methods that are looked through.
#define METHOD_WORDS 16

#define PROT_READ 1
#define PROT_WRITE 2
#define MADV_HUGEPAGE 14
#define AT_PHDR 3
#define AT_PHNUM 5
#define PT_LOAD 1
#define PF_R 4

struct segment {
  unsigned type, flags;
  unsigned long offset, address, physical, stored_bytes, bytes, alignment;
};

unsigned long getauxval(unsigned long);
int madvise(void *, unsigned long, int);
int mprotect(void *, unsigned long, int);
int munmap(void *, unsigned long);

typedef char *allocate(void *self, void *hint, unsigned long bytes, unsigned long alignment, int access);

// v8::base::PageAllocator: its AllocatePages, and its table of methods. Both are null in a Node that does not have them.
__attribute__((weak)) allocate v8_allocate __asm__(
    "_ZN2v84base13PageAllocator13AllocatePagesEPvmmNS_13PageAllocator10PermissionE");
__attribute__((weak)) extern allocate *v8_methods[] __asm__("_ZTVN2v84base13PageAllocatorE");

// The next page of the block; at a block's border there is none. All threads take from it.
static char *next_page;

static int moves_on(char *from, char *to) {
  return __atomic_compare_exchange_n(&next_page, &from, to, 0, __ATOMIC_ACQ_REL, __ATOMIC_ACQUIRE);
}

// No page is handed out twice: V8 unmaps each by itself, as it does with its own.
static char *allocate_in_block(void *self, void *hint, unsigned long bytes, unsigned long alignment, int access) {
  while (bytes == PAGE_BYTES && alignment == PAGE_BYTES && access == READ_WRITE) {
    char *page = __atomic_load_n(&next_page, __ATOMIC_ACQUIRE);
    if ((unsigned long)page % BLOCK_BYTES != 0) {
      if (moves_on(page, page + bytes)) return page;
      continue;
    }
    char *block = v8_allocate(self, hint, BLOCK_BYTES, BLOCK_BYTES, access);
    if (!block) break;
    madvise(block, BLOCK_BYTES, MADV_HUGEPAGE);
    if (moves_on(page, block + bytes)) return block;
    munmap(block, BLOCK_BYTES);
  }
  return v8_allocate(self, hint, bytes, alignment, access);
}

// In a part of the program that holds no code and no variables: only such a page may be writable for a moment.
static int is_constant(void *place) {
  const struct segment *segments = (const struct segment *)getauxval(AT_PHDR);
  for (unsigned long i = getauxval(AT_PHNUM); i-- > 0;)
    if (segments[i].type == PT_LOAD && (unsigned long)place - segments[i].address < segments[i].bytes)
      return segments[i].flags == PF_R;
  return 0;
}

// For the pages that V8 takes from now on. 0: not with this Node, and nothing has changed.
static int use_blocks(void) {
  if (!v8_allocate || !v8_methods) return 0;
  for (allocate **method = v8_methods; method < v8_methods + METHOD_WORDS; method++) {
    if (!is_constant(method)) return 0;
    if (*method == allocate_in_block) return 1;
    if (*method != v8_allocate) continue;
    void *page = (void *)((unsigned long)method & -KERNEL_PAGE_BYTES);
    if (mprotect(page, KERNEL_PAGE_BYTES, PROT_READ | PROT_WRITE) != 0) return 0;
    __atomic_store_n(method, allocate_in_block, __ATOMIC_RELEASE);
    mprotect(page, KERNEL_PAGE_BYTES, PROT_READ);
    return 1;
  }
  return 0;
}
