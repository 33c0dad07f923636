/* hex.h: hexadecimal digits. */
#ifndef CAIRN_BASE_HEX_H
#define CAIRN_BASE_HEX_H

/* Returns the value of a hexadecimal digit in either case, or -1 if `c` is not one. */
static inline int hex_value(int c)
{
    unsigned digit = (unsigned)c - '0', letter = ((unsigned)c | 0x20) - 'a';
    return digit < 10 ? (int)digit : letter < 6 ? (int)letter + 10 : -1;
}

#endif
