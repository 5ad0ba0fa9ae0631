import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.StringJoiner;
import org.apache.lucene.analysis.Analyzer;
import org.apache.lucene.analysis.ar.ArabicAnalyzer;
import org.apache.lucene.analysis.core.KeywordAnalyzer;
import org.apache.lucene.analysis.custom.CustomAnalyzer;
import org.apache.lucene.analysis.fa.PersianAnalyzer;
import org.apache.lucene.analysis.hi.HindiAnalyzer;
import org.apache.lucene.analysis.standard.StandardAnalyzer;
import org.apache.lucene.analysis.tr.TurkishAnalyzer;
import org.apache.lucene.document.Document;
import org.apache.lucene.document.Field;
import org.apache.lucene.document.TextField;
import org.apache.lucene.index.DirectoryReader;
import org.apache.lucene.index.IndexWriter;
import org.apache.lucene.index.IndexWriterConfig;
import org.apache.lucene.queryparser.classic.MultiFieldQueryParser;
import org.apache.lucene.queryparser.classic.ParseException;
import org.apache.lucene.search.IndexSearcher;
import org.apache.lucene.store.ByteBuffersDirectory;

/**
 * Searches with Lucene, set up like a default full-text index of Neo4j. The arguments name the fields. The properties
 * `analyzer` and `hits` choose another analyzer by Neo4j's name, and limit the hits of a query.
 *
 * The input has a line for each document, with tabs between its fields, then an empty line, then a line for each query.
 * For each query, the output has the numbers of the matching documents as JSON, best first, or null if Lucene refuses it.
 */
public class LuceneSearch {
    static Analyzer analyzer(String name) throws Exception {
        return switch (name) {
            case "arabic" -> new ArabicAnalyzer();
            case "hindi" -> new HindiAnalyzer();
            case "keyword" -> new KeywordAnalyzer();
            case "persian" -> new PersianAnalyzer();
            case "turkish" -> new TurkishAnalyzer();
            case "standard-no-stop-words" -> new StandardAnalyzer();
            case "standard-folding" -> CustomAnalyzer.builder()
                    .withTokenizer("standard").addTokenFilter("lowercase").addTokenFilter("asciifolding").build();
            default -> throw new IllegalArgumentException(name);
        };
    }

    public static void main(String[] fields) throws Exception {
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var analyzer = analyzer(System.getProperty("analyzer", "standard-no-stop-words"));
        int hits = Integer.getInteger("hits", Integer.MAX_VALUE);
        var writer = new IndexWriter(new ByteBuffersDirectory(), new IndexWriterConfig(analyzer));
        for (String line = input.readLine(); !line.isEmpty(); line = input.readLine()) {
            var document = new Document();
            String[] texts = line.split("\t", -1);
            for (int i = 0; i < fields.length; i++) {
                document.add(new TextField(fields[i], texts[i], Field.Store.NO));
            }
            writer.addDocument(document);
        }
        var searcher = new IndexSearcher(DirectoryReader.open(writer));
        var parser = new MultiFieldQueryParser(fields, analyzer);
        parser.setAllowLeadingWildcard(true);
        for (String query = input.readLine(); query != null; query = input.readLine()) {
            try {
                var numbers = new StringJoiner(",", "[", "]");
                for (var hit : searcher.search(parser.parse(query), hits).scoreDocs) {
                    numbers.add(Integer.toString(hit.doc));
                }
                System.out.println(numbers);
            } catch (ParseException | IllegalArgumentException refusal) {
                System.out.println("null");
            }
        }
    }
}
