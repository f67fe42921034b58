// The part of cuDNN that the provider needs to plan a convolution. It offers one plan, which computes nothing.
#include <stddef.h>
#include <stdint.h>

static char object;

size_t cudnnGetVersion(void) { return 91400; }
size_t cudnnGetCudartVersion(void) { return 13000; }
int cudnnCreate(void **handle) { *handle = &object; return 0; }
int cudnnBackendCreateDescriptor(int type, void **descriptor) { *descriptor = &object; return 0; }

int cudnnBackendGetAttribute(void *descriptor, int name, int type, int64_t wanted, int64_t *count, void *items) {
  enum { heuristic_results = 202, int64_type = 3, int32_type = 23 };
  if (type == int64_type && wanted > 0) *(int64_t *)items = 0;
  if (type == int32_type && wanted > 0) *(int32_t *)items = 0;
  if (count) *count = name == heuristic_results;
  return 0;
}
