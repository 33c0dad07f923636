/* bloom.c: the storage parameters of a bloom index. They are checked, and have no effect. */
#include "types/index/index_class.h"

#define COLUMN(number) {"col" #number, 1, 4095}

const struct index_option bloom_options[] = {
    {"length", 1, 4096}, COLUMN(1),  COLUMN(2),  COLUMN(3),  COLUMN(4),  COLUMN(5),  COLUMN(6),
    COLUMN(7),           COLUMN(8),  COLUMN(9),  COLUMN(10), COLUMN(11), COLUMN(12), COLUMN(13),
    COLUMN(14),          COLUMN(15), COLUMN(16), COLUMN(17), COLUMN(18), COLUMN(19), COLUMN(20),
    COLUMN(21),          COLUMN(22), COLUMN(23), COLUMN(24), COLUMN(25), COLUMN(26), COLUMN(27),
    COLUMN(28),          COLUMN(29), COLUMN(30), COLUMN(31), COLUMN(32), {NULL}};
