/* simd_register_tmpl.h: the vector types of one instruction set.
 *   REGISTER_BYTES  the size of a vector register
 *   TARGET          the attribute that lets a function use the instruction set */
#ifdef REGISTER_BYTES
#include "base/simd/simd_int.h"

#define VECTOR_INLINE static inline TARGET __attribute__((always_inline))
#define VECTOR_OF(type, count) type __attribute__((vector_size(sizeof(type) * (count))))

typedef VECTOR_OF(int8_t, REGISTER_BYTES) signed_8;
typedef VECTOR_OF(int16_t, REGISTER_BYTES / 2) signed_16;
typedef VECTOR_OF(int32_t, REGISTER_BYTES / 4) signed_32;
typedef VECTOR_OF(int64_t, REGISTER_BYTES / 8) signed_64;
typedef VECTOR_OF(uint16_t, REGISTER_BYTES / 2) unsigned_16;
typedef VECTOR_OF(uint32_t, REGISTER_BYTES / 4) unsigned_32;
typedef VECTOR_OF(uint64_t, REGISTER_BYTES / 8) unsigned_64;

VECTOR_INLINE signed_8 load(const void *from)
{
    signed_8 vector;
    memcpy(&vector, from, sizeof vector);
    return vector;
}
#endif
