import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.io.DecoderFactory;

/** Reads lines with a referenced schema, a schema and a record in base64, and prints the latter two as Java does. Tabs separate them. */
public class Reprint {
  public static void main(String[] args) throws IOException {
    var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = input.readLine()) != null; ) {
      String[] parts = line.split("\t");
      var parser = new Schema.Parser();
      parser.parse(parts[0]);
      Schema schema = parser.parse(parts[1]);
      byte[] bytes = Base64.getDecoder().decode(parts[2]);
      Object value = new GenericDatumReader<>(schema).read(null, DecoderFactory.get().binaryDecoder(bytes, 5, bytes.length - 5, null));
      System.out.println(schema + "\t" + value);
    }
  }
}
