#!/usr/bin/perl
# source_tables.pl --check | --write generates the tables that come from Unicode, glibc and
# PostgreSQL. It runs in the root of the source tree and reads only installed files.
#
# Each table keeps its leading comment. README.md lists the sources and says why they are pinned.
# If a pinned source is not installed, --write fails, and --check reports that it was skipped.
use strict;
use warnings;

use POSIX qw(tzset);
use Time::Local qw(timegm);
use Unicode::Normalize qw(NFD NFKD getCombinClass isComp_Ex);
use Unicode::UCD qw(prop_invmap);

my $UNICODE_VERSION = '14.0.0';
my $LOCALE = '/usr/share/i18n/locales/i18n_ctype';
my $POSTGRESQL = '/usr/share/postgresql/15';
my $ZONE_TIME = timegm(0, 0, 0, 1, 0, 2025);
my $LINE_BYTES_MAX = 150;

my ($mode) = "@ARGV" =~ /^--(check|write)$/ or die "usage: $0 --check | --write\n";

sub read_file {
    my ($path) = @_;
    open my $file, '<', $path or die "could not read $path: $!\n";
    local $/;
    return scalar <$file>;
}

sub require_source {
    my ($is_installed, $package) = @_;
    return if $is_installed;
    print "skipped: the tables need the package $package of Debian 12\n";
    exit($mode eq 'check' ? 0 : 1);
}

# Joins ascending pairs [code point, value] into ranges [first, last, stride, value].
sub join_ranges {
    my ($stride_max, @pairs) = @_;
    my @ranges;
    for my $pair (@pairs) {
        my ($code, $value) = @$pair;
        if (@ranges) {
            my ($first, $last, $stride, $range_value) = @{ $ranges[-1] };
            my $step = $code - $last;
            my $is_in_step = $first == $last ? $step <= $stride_max : $step == $stride;
            if ($is_in_step && $value == $range_value) {
                $ranges[-1] = [ $first, $code, $step, $value ];
                next;
            }
        }
        push @ranges, [ $code, $code, 1, $value ];
    }
    return @ranges;
}

# ---- Unicode ----

sub fill_lines {
    my ($first, @entries) = @_;
    my @lines = ($first);
    for my $entry (@entries) {
        if (length("$lines[-1] $entry") > $LINE_BYTES_MAX) {
            push @lines, $entry;
        } else {
            $lines[-1] .= " $entry";
        }
    }
    return @lines;
}

sub format_decomposition {
    my ($macro, $code, $text) = @_;
    utf8::encode($text);
    return sprintf '%s(%#x, "%s")', $macro, $code, $text =~ s/(.)/sprintf '\x%02x', ord $1/gesr;
}

# Returns the primary composites as [first part, second part, composite].
sub find_compositions {
    my ($codes, $mappings) = prop_invmap('Decomposition_Mapping');
    my @found;
    for my $i (grep { ref $mappings->[$_] } 0 .. $#$codes) {
        my $code = $codes->[$i];
        my $is_canonical = NFD(chr $code) ne chr $code;
        push @found, [ @{ $mappings->[$i] }, $code ] if $is_canonical && !isComp_Ex($code);
    }
    return sort { $a->[0] <=> $b->[0] || $a->[1] <=> $b->[1] } @found;
}

sub generate_normalization {
    my (@canonical, @compatible, @classes);

    # The gap holds the Hangul syllables and the surrogates. Higher planes have no such data.
    for my $code (0x80 .. 0xabff, 0xe000 .. 0x2ffff) {
        my ($nfd, $nfkd, $class) = (NFD(chr $code), NFKD(chr $code), getCombinClass($code));
        push @canonical, format_decomposition('CANON', $code, $nfd) if $nfd ne chr $code;
        push @compatible, format_decomposition('COMPAT', $code, $nfkd) if $nfkd ne $nfd;
        push @classes, [ $code, $class ] if $class;
    }

    return fill_lines(@canonical), fill_lines(@compatible),
        fill_lines(map { sprintf 'CLASS(%#x, %#x, %d)', @$_[ 0, 1, 3 ] } join_ranges(1, @classes)),
        fill_lines(map { sprintf 'PAIR(%#x, %#x, %#x)', @$_ } find_compositions());
}

# ---- glibc ----

# Returns the entries of a section of the locale, each as the one or two code points that it names.
sub read_locale_section {
    my ($name) = @_;
    my ($section) = read_file($LOCALE) =~ m{^$name /\n((?:.*/\n)*.*)}m or die "no section $name\n";
    return grep { $_->[0] >= 0x80 } map { [ map { hex } /<U(\w+)>/g ] } split /;/, $section;
}

sub format_case_mapping {
    my ($macro, $section) = @_;
    my @deltas = map { [ $_->[0], $_->[1] - $_->[0] ] } read_locale_section($section);
    return map { sprintf "$macro(%#x, %#x, %d, %d)", @$_ } join_ranges(2, @deltas);
}

sub format_class {
    my ($macro, $section) = @_;
    return map { sprintf "$macro(%#x, %#x)", @$_[ 0, -1 ] } read_locale_section($section);
}

sub format_class_with_strides {
    my ($macro, $section) = @_;
    my @members = map { [ $_, 0 ] } map { $_->[0] .. $_->[-1] } read_locale_section($section);
    return map { sprintf "$macro(%#x, %#x, %d)", @$_[ 0 .. 2 ] } join_ranges(2, @members);
}

# glibc counts the digits outside ASCII as letters.
sub generate_cases {
    return format_case_mapping('LOWER', 'tolower'), format_case_mapping('UPPER', 'toupper'),
        format_class('ALNUM', 'alpha');
}

sub generate_classes {
    return format_class_with_strides('UPPER', 'upper'), format_class_with_strides('LOWER', 'lower'),
        format_class('GRAPH', 'graph');
}

# ---- PostgreSQL ----

# Returns the offset of a zone at $ZONE_TIME, and whether that is daylight saving time.
sub read_zone {
    my ($zone) = @_;
    require_source(-r "/usr/share/zoneinfo/$zone", 'tzdata');
    local $ENV{TZ} = $zone;
    tzset();
    my @local = localtime $ZONE_TIME;
    return timegm(@local[ 0 .. 5 ]) - $ZONE_TIME, $local[8];
}

sub generate_abbreviations {
    my $set = read_file("$POSTGRESQL/timezonesets/Default");
    my @lines;
    while ($set =~ /^(\w+)\h+(\S+)(\h+D\b)?/mg) {
        my ($name, $meaning, $is_daylight) = (lc $1, $2, defined $3);
        my @values = $meaning =~ m{/} ? read_zone($meaning) : ($meaning, $is_daylight);
        push @lines, sprintf 'ZONE("%s", %d, %d)', $name, @values;
    }
    return sort @lines;
}

sub generate_conditions {
    my @lines = split /\n/, read_file("$POSTGRESQL/errcodes.txt");
    return map { /^(\w{5})\h+E\h+\w+\h+(\w+)/ ? qq{CONDITION("$1", $2)} : () } @lines;
}

# ---- the tables ----

my %generators = (
    'parser/pl_condition.def' => \&generate_conditions,
    'types/regex/char_class.def' => \&generate_classes,
    'types/type/datetime/tz_abbrev.def' => \&generate_abbreviations,
    'types/type/scalar/text_case.def' => \&generate_cases,
    'types/type/scalar/text_normal.def' => \&generate_normalization,
);

my $has_locale = -r $LOCALE && read_file($LOCALE) =~ /^revision +"\Q$UNICODE_VERSION\E"/m;
require_source($has_locale, 'locales');
require_source(Unicode::UCD::UnicodeVersion() eq $UNICODE_VERSION, 'perl');
require_source(-r "$POSTGRESQL/errcodes.txt", 'postgresql-15');

my $status = 0;
for my $path (sort keys %generators) {
    my $old = read_file($path);
    my ($comment) = $old =~ m{\A(/\*.*?\*/)}s or die "$path does not begin with a comment\n";
    my $new = join "\n", $comment, $generators{$path}->(), '';
    next if $new eq $old;

    if ($mode eq 'check') {
        print "$path differs from its source\n";
        $status = 1;
        next;
    }
    open my $file, '>', $path or die "could not write $path: $!\n";
    print {$file} $new;
    close $file or die "could not write $path: $!\n";
}
exit $status;
