#!/bin/sh
# stop_words.sh: prints the stop words of text search as C arrays (types/search/dictionary.c includes them).
#
# The lists are the Snowball project's (BSD licence), as Debian's liblingua-stopwords-perl has them.
# The words named here are those in which PostgreSQL 15's answers differ from them. That package has
# no lists for Nepali and Turkish.
set -eu
lists=${1:-/usr/share/perl5/Lingua/StopWords}
export LC_ALL=C

# list LANGUAGE FILE "words too many" "words that lack"
list() {
    test -z "$2" || test -r "$lists/$2.pm" || { echo "no $lists/$2.pm: run deploy/deps.sh build" >&2; exit 1; }
    echo "static const char *const stop_words_$1[] = {"
    { test -z "$2" || sed -n '/return qw(/,/);/p' "$lists/$2.pm" | sed 's/return qw(//; s/);//'; echo "${4:-}"; } |
        tr -s ' ' '\n' | sort -u |
        awk -v not=" ${3:-} " 'NF && !index($0, "\047") && !index(not, " " $0 " ") { print "    \"" $0 "\"," }'
    echo "};"
}

list danish DA
list dutch NL
list english EN "cannot could ought would" "can don just now s t will"
list finnish FI
list french FR
list german DE
list hungarian HU
list italian IT
list norwegian NO
list portuguese PT
list russian RU "говорил жизнь кажется сегодня сказал сказала сказать человек"
list spanish ES "sido siendo vosotras vosotros" \
    "sentid sentida sentidas sentido sentidos siente sintiendo vosostras vosostros"
list swedish SV
list turkish "" "" "acaba ama aslında az bazı belki biri birkaç birşey biz bu çok çünkü da daha de defa diye eğer
    en gibi hem hep hepsi her hiç için ile ise kez ki kim mı mu mü nasıl ne neden nerde nerede nereye niçin
    niye o sanki şey siz şu tüm ve veya ya yani"
list nepali "" "" "
    छ र पनि छन् लागि तथा यो रहेको थियो थिए तर नै को मा त हुन्छ अब के रहेका छैन दिए भए यस ले औं
    सो त्यो कि जुन यी का ती न छु छौं लाई नि उप अक्सर आदि कसरी क्रमशः चाले अगाडी अझै अनुसार
    अन्तर्गत अन्य अन्यथा अरु अर्को अर्थात अर्थात् अलग आए ओठ आत्म आफू आफ्नै आफ्नो आयो उदाहरण एउटै
    एक एकदम कतै कसै किन किनभने कुनै कुरा कृपया केही कोही गयौ चार चाहनुहुन्छ चाहन्छु चाहिए छू
    जताततै जब जबकि जस्तो जस्तोसुकै जहाँ जान जाहिर जे जो ठीक तत्काल तदनुसार तपाई पर्याप्त पहिले
    पहिलो पहिल्यै पाँच पाँचौं तल तापनी तिनी तिमी तिर तीन तुरुन्तै तेस्रो तेस्कारण पूर्व प्रति
    प्रतेक प्लस फेरी बने त्सपछि त्सैले त्यहाँ थिएन दिनुभएको दिनुहुन्छ दुई देखि बरु बारे बाहिर
    देखिन्छ देखियो देखे देखेको देखेर दोस्रो धेरै नजिकै नत्र नयाँ निम्ति बाहेक बीच निम्न
    निम्नानुसार निर्दिष्ट नौ पक्का पक्कै पछि पछिल्लो पटक पर्छ पर्थ्यो भन् भर भित्र भित्री म
    मात्र माथि मुख्य मेरो यति यथोचित यदि यद्यपि यसरी यसो यस्तो यहाँ या रही राखे राख्छ राम्रो रूप
    लगभग वरीपरी वास्तवमा बिरुद्ध बिशेष सायद शायद संग संगै सक्छ सट्टा सधै सबै समय सम्भव सम्म सही
    साँच्चै सात साथ साथै सारा सोही स्पष्ट हरे हरेक"
