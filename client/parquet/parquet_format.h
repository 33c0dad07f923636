/* parquet_format.h: the constants and field numbers of Apache Parquet's parquet.thrift.
 *
 *     file  = "PAR1", the column chunks of each row group, FileMetaData, its length (le32), "PAR1"
 *     chunk = an optional dictionary page, then data pages
 *     page  = PageHeader, the repetition levels, the definition levels, the values
 */
#ifndef CAIRN_CLIENT_PARQUET_PARQUET_FORMAT_H
#define CAIRN_CLIENT_PARQUET_PARQUET_FORMAT_H

#include <stdint.h>

enum {
    PARQUET_COLUMNS_MAX = 1600,
    PARQUET_NODES_MAX = 1 << 15,
    PARQUET_DEPTH_MAX = 100,
    PARQUET_PAGE_BYTES_MAX = 256 << 20,
    PARQUET_PAGE_VALUES_MAX = 1 << 24
};

enum {
    PHYSICAL_BOOLEAN,
    PHYSICAL_INT32,
    PHYSICAL_INT64,
    PHYSICAL_INT96,
    PHYSICAL_FLOAT,
    PHYSICAL_DOUBLE,
    PHYSICAL_BYTES,
    PHYSICAL_FIXED
};
enum {
    LOGICAL_NONE,
    LOGICAL_STRING,
    LOGICAL_MAP,
    LOGICAL_LIST,
    LOGICAL_ENUM,
    LOGICAL_DECIMAL,
    LOGICAL_DATE,
    LOGICAL_TIME,
    LOGICAL_TIMESTAMP,
    LOGICAL_INTERVAL,
    LOGICAL_INTEGER,
    LOGICAL_NULL,
    LOGICAL_JSON,
    LOGICAL_BSON,
    LOGICAL_UUID,
    LOGICAL_FLOAT16,
    LOGICAL_UNKNOWN
};
enum {
    CONVERTED_UTF8,
    CONVERTED_MAP,
    CONVERTED_MAP_ENTRY,
    CONVERTED_LIST,
    CONVERTED_ENUM,
    CONVERTED_DECIMAL,
    CONVERTED_DATE,
    CONVERTED_TIME_MILLIS,
    CONVERTED_TIME_MICROS,
    CONVERTED_TIMESTAMP_MILLIS,
    CONVERTED_TIMESTAMP_MICROS,
    CONVERTED_UINT_8,
    CONVERTED_UINT_64 = 14,
    CONVERTED_JSON = 19,
    CONVERTED_INTERVAL = 21
};
enum { UNIT_MILLIS = 1, UNIT_MICROS, UNIT_NANOS };
enum { REPETITION_REQUIRED, REPETITION_OPTIONAL, REPETITION_REPEATED };
enum {
    CODEC_NONE,
    CODEC_SNAPPY,
    CODEC_GZIP,
    CODEC_LZO,
    CODEC_BROTLI,
    CODEC_LZ4,
    CODEC_ZSTD,
    CODEC_LZ4_RAW
};
enum {
    ENCODING_PLAIN,
    ENCODING_PLAIN_DICTIONARY = 2,
    ENCODING_RLE,
    ENCODING_DELTA = 5,
    ENCODING_DELTA_LENGTH,
    ENCODING_DELTA_BYTES,
    ENCODING_DICTIONARY,
    ENCODING_SPLIT
};
enum { PAGE_DATA, PAGE_INDEX, PAGE_DICTIONARY, PAGE_DATA_V2 };

/* The fields of each struct. */
enum { FILE_VERSION = 1, FILE_SCHEMA, FILE_ROWS, FILE_GROUPS, FILE_PROPERTIES, FILE_CREATOR };
enum { PROPERTY_KEY = 1, PROPERTY_VALUE };
enum {
    SCHEMA_TYPE = 1,
    SCHEMA_LENGTH,
    SCHEMA_REPETITION,
    SCHEMA_NAME,
    SCHEMA_CHILDREN,
    SCHEMA_CONVERTED,
    SCHEMA_SCALE,
    SCHEMA_PRECISION,
    SCHEMA_LOGICAL = 10
};
enum { DECIMAL_SCALE = 1, DECIMAL_PRECISION };
enum { TIME_IS_UTC = 1, TIME_UNIT };
enum { INTEGER_IS_SIGNED = 2 };
enum { GROUP_CHUNKS = 1, GROUP_BYTES, GROUP_ROWS };
enum { CHUNK_PATH = 1, CHUNK_OFFSET, CHUNK_META, CHUNK_CRYPTO = 8 };
enum {
    META_TYPE = 1,
    META_ENCODINGS,
    META_PATH,
    META_CODEC,
    META_VALUES,
    META_BYTES,
    META_STORED_BYTES,
    META_DATA_OFFSET = 9,
    META_DICTIONARY_OFFSET = 11
};
enum {
    HEADER_TYPE = 1,
    HEADER_BYTES,
    HEADER_STORED_BYTES,
    HEADER_CRC,
    HEADER_DATA,
    HEADER_DICTIONARY = 7,
    HEADER_DATA_V2
};
enum { DATA_VALUES = 1, DATA_ENCODING, DATA_DEFINITION_ENCODING, DATA_REPETITION_ENCODING };
enum { V2_ENCODING = 4, V2_DEFINITION_BYTES, V2_REPETITION_BYTES, V2_IS_COMPRESSED };

/* This property of a file has the SQL type of each column, with a newline after each. */
#define PARQUET_TYPES_KEY "cairn.types"

struct parquet_column {
    const char *name; /* It is borrowed. In a file that is being read, no NUL follows it. */
    int name_len;
    int physical, logical;
    int width; /* The bytes of a value, or 0 if that varies. A boolean has one in memory. */
    int precision, scale, unit;
    bool is_unsigned, is_utc;
};

#endif
